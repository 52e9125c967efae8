#!/usr/bin/env bash
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Validates the GitHub queries of attest, and of the sample job that syncs spec.people, against the schemas that GitHub
# publishes. It needs npm, and downloads 400 MB once. TestGitHubSchemas runs it.
set -euo pipefail
cd "$(dirname "$0")/../../../.."

schemas=${XDG_CACHE_HOME:-$HOME/.cache}/countersign/github-schemas
npm install --silent --prefix "$schemas" --ignore-scripts --no-audit --no-fund @octokit/graphql-schema@16.0.0 @octokit/openapi@24.0.0
cd "$schemas"
node --input-type=module - "$OLDPWD/cmd/kubectl-countersign/changes/github.go" "$OLDPWD/config/samples/directory/people.yaml" <<'END'
import assert from "node:assert";
import { readFileSync } from "node:fs";
import { validate } from "@octokit/graphql-schema";

const fragments = readFileSync(process.argv[2], "utf8").match(/const gitHubPulls = `([^`]*)`/)[1];
const query = `query($owner: String!, $name: String!) { repository(owner: $owner, name: $name) {
  defaultBranchRef { name } c: object(oid: "0") { ...pulls ...authors } } }`;
assert.deepEqual(validate(query + fragments).map(String), []);
assert.notDeepEqual(validate(query + fragments.replace("writersOnly", "writers")), []);
assert.deepEqual(validate(readFileSync(process.argv[3], "utf8").match(/QUERY: \|\n([^]*?)\n *run:/)[1]).map(String), []);

const { paths } = JSON.parse(readFileSync("node_modules/@octokit/openapi/generated/api.github.com.deref.json"));
function item(path, parameters, fields) {
  const { get } = paths[path], { properties } = get.responses[200].content["application/json"].schema.items;
  for (const name of parameters) assert(get.parameters.some((p) => p.name === name), `${path} has no parameter ${name}`);
  for (const name of fields) assert(properties[name], `${path} has no field ${name}`);
  return properties;
}
const account = ["login", "id", "type"];
item("/orgs/{org}/teams/{team_slug}/members", ["per_page"], account);
const activity = item("/repos/{owner}/{repo}/activity", ["per_page", "ref"], ["before", "after", "ref", "timestamp", "activity_type", "actor"]);
for (const type of ["pr_merge", "merge_queue_merge"]) assert(activity.activity_type.enum.includes(type), type);
for (const name of account) assert((activity.actor.properties ?? activity.actor.anyOf.find((s) => s.properties).properties)[name], name);
console.log("The queries match the schemas of GitHub.");
END
