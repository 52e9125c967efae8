# Linters of `make verify`, besides the standard ones.
version: "2"
linters:
  enable: [bodyclose, depguard, errorlint, misspell, nolintlint, unconvert, wastedassign]
  disable: [govet] # hack/verify.sh runs go vet itself
  settings:
    # The layers of ARCHITECTURE.md. A file has to satisfy every rule that matches it.
    depguard:
      rules:
        pure: # these packages only compute, so their libraries are listed too
          files: ["**/internal/**", "!**/internal/client/**", "!**/internal/server/**", "!**/internal/telemetry/**", "!$test", "!**/stagetest/*"]
          list-mode: strict
          allow:
            - &api github.com/countersign/countersign/api
            - &internal github.com/countersign/countersign/internal
            - $gostd
            - github.com/aymanbagabas/go-udiff/lcs
            - github.com/distribution/reference
            - cel.dev/cel-go
            - github.com/robfig/cron
            - github.com/secure-systems-lab/go-securesystemslib/dsse
            - k8s.io/api/
            - k8s.io/apimachinery/pkg/api
            - k8s.io/apimachinery/pkg/labels
            - k8s.io/apimachinery/pkg/runtime$ # RawExtension
            - k8s.io/apimachinery/pkg/util/intstr
            - k8s.io/apimachinery/pkg/util/json
            - k8s.io/apimachinery/pkg/util/sets
            - k8s.io/apimachinery/pkg/util/validation
            - k8s.io/apimachinery/pkg/util/yaml
            - k8s.io/pod-security-admission
            - k8s.io/utils/lru
            - k8s.io/utils/ptr
            - net/url
          deny:
            - {pkg: crypto/rand, desc: "pure packages use no randomness"}
            - {pkg: math/rand, desc: "pure packages use no randomness"}
            - {pkg: log, desc: "pure packages write no log"}
            - {pkg: net, desc: "pure packages read nothing"}
            - {pkg: os, desc: "pure packages read nothing"}
        server:
          files: ["**/internal/server/**", "!$test"]
          list-mode: lax
          deny: &ours [{pkg: github.com/countersign/countersign, desc: "a layer imports only the layers below it; see ARCHITECTURE.md"}]
          allow: [&server github.com/countersign/countersign/internal/server, github.com/countersign/countersign/internal/text/jsonsize]
        text:
          files: ["**/internal/text/**", "!**/rollout/**", "!$test"]
          list-mode: lax
          deny: *ours
          allow: [*api, &text github.com/countersign/countersign/internal/text]
        apicheck:
          files: ["**/internal/apicheck/**", "!$test"]
          list-mode: lax
          deny: *ours
          allow: [*api, *text, &apicheck github.com/countersign/countersign/internal/apicheck]
        revision:
          files: ["**/internal/revision/**", "!$test"]
          list-mode: lax
          deny: *ours
          allow: [*api, *text, &revision github.com/countersign/countersign/internal/revision]
        approval:
          files: ["**/internal/approval/**", "!$test"]
          list-mode: lax
          deny: *ours
          allow: [*api, *text, *apicheck, *revision, &approval github.com/countersign/countersign/internal/approval]
        workload:
          files: ["**/internal/workload/**", "!$test"]
          list-mode: lax
          deny: *ours
          allow: [*api, *text, *apicheck, *revision, *approval, &workload github.com/countersign/countersign/internal/workload]
        summary:
          files: ["**/internal/summary/**", "!$test"]
          list-mode: lax
          deny: *ours
          allow: [*api, *text, *apicheck, *revision, *approval, *workload, &summary github.com/countersign/countersign/internal/summary]
        rollout:
          files: ["**/internal/rollout/**", "!$test"]
          list-mode: lax
          deny: *ours
          allow: [*api, *text, *apicheck, *revision, *approval, *workload, *summary, &rollout github.com/countersign/countersign/internal/rollout]
        telemetry:
          files: ["**/internal/telemetry/**", "!$test"]
          list-mode: lax
          deny: *ours
          allow: [*api, *text, *apicheck, *revision, *approval, *workload, *summary, *rollout, &telemetry github.com/countersign/countersign/internal/telemetry]
        client:
          files: ["**/internal/client/**", "!$test"]
          list-mode: lax
          deny: *ours
          allow: [*api, *text, *apicheck, *revision, *approval, *workload, *summary, *rollout, *server, &client github.com/countersign/countersign/internal/client]
        controllers:
          files: ["**/controllers/**", "!$test"]
          list-mode: lax
          deny:
            - {pkg: github.com/countersign/countersign/cmd, desc: "controllers do not depend on clients"}
            - {pkg: github.com/countersign/countersign/internal/client, desc: "controllers do not depend on clients"}
        independent-controllers:
          files: ["**/controllers/**", "!**/controllers/manager/**", "!**/controllers/release/**", "!$test"]
          list-mode: lax
          deny: &controllers [{pkg: github.com/countersign/countersign/controllers, desc: "only package manager connects the controllers"}]
          allow: [github.com/countersign/countersign/controllers/signingkey]
        release:
          files: ["**/controllers/release/**", "!$test"]
          list-mode: lax
          deny: *controllers
          allow: [github.com/countersign/countersign/controllers/release/]
        cmd:
          files: ["**/cmd/countersign-web/**", "**/cmd/kubectl-countersign/**", "!$test"]
          list-mode: lax
          deny: *ours
          allow: [*api, *internal, &cmd github.com/countersign/countersign/cmd]
    staticcheck:
      dot-import-whitelist: [github.com/countersign/countersign/internal/rollout/stagetest]
      # ST1005 wants errors in lower case. Here, people read them as sentences. QF1001 rewrites
      # conditions that say what is forbidden.
      checks: [all, -QF1001, -ST1000, -ST1003, -ST1005, -ST1016]
  exclusions:
    presets: [std-error-handling] # closing what was only read
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
