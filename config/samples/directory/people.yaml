# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Writes the members of a GitHub organization into ApprovalPolicies, and opens a pull request if the list has changed.
# Save this file as .github/workflows/people.yaml in the repository of your policies. Only the platform team may write to
# that repository. docs/security/attestations.md explains the settings.
name: people
on:
  schedule:
  - cron: 23 5 * * *
  workflow_dispatch:
permissions: {}
concurrency: people
env:
  ORGANIZATION: acme
  NAMESPACES: '["app-*"]' # the same as in the policy with your rules
  BOTS: '["acme-updater"]' # the usernames of bots that have an SSO name
  USER_PREFIX: "" # what the API server puts before an SSO name, such as oidc:
  FILE: policies/people.yaml
jobs:
  people:
    runs-on: ubuntu-latest
    steps:
    - uses: actions/checkout@v5
      with:
        token: ${{ secrets.PEOPLE_TOKEN }}
    - name: Write the policies
      shell: bash
      env:
        GH_TOKEN: ${{ secrets.PEOPLE_TOKEN }}
        QUERY: |
          query($organization: String!, $endCursor: String) { organization(login: $organization) { samlIdentityProvider {
            externalIdentities(first: 100, after: $endCursor, membersOnly: true) {
              pageInfo { hasNextPage endCursor }
              nodes { samlIdentity { nameId } user { login databaseId } }
          } } } }
      run: |
        gh api graphql --paginate -f organization="$ORGANIZATION" -f query="$QUERY" |
          jq --slurp --raw-output --argjson namespaces "$NAMESPACES" --argjson bots "$BOTS" '
            [.[].data.organization.samlIdentityProvider.externalIdentities.nodes[] | select(.user and .samlIdentity.nameId)]
            | sort_by(.user.databaseId)
            | map((.user.login | ascii_downcase) as $login | select($login | IN($bots[] | ascii_downcase) | not)
              | {name: $login, users: [env.USER_PREFIX + .samlIdentity.nameId, "github:\($login)#\(.user.databaseId)"]})
            | if length == 0 or length > 1792 then error("found \(length) people, but expected 1 to 1792") else . end
            | range(0; length; 256) as $first
            | "---", "apiVersion: countersign.dev/v1alpha2", "kind: ApprovalPolicy", "metadata: {name: people-\($first / 256 + 1)}",
              "spec:", "  namespaces: \($namespaces)", "  people:", "  - \(.[$first:$first + 256][])"
          ' >"$FILE"
    - name: Open a pull request
      shell: bash
      env:
        GH_TOKEN: ${{ secrets.PEOPLE_TOKEN }}
      run: |
        git add "$FILE"
        if git diff --cached --quiet; then exit; fi
        git -c user.name=people -c user.email=people@example.com commit --message "Update the list of people"
        git push --force origin HEAD:refs/heads/people
        if [ -z "$(gh pr list --head people --json number --jq '.[].number')" ]; then
          gh pr create --head people --title "Update the list of people" --body "Check that each new account belongs to a person."
        fi
