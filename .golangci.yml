# Linters of `make verify`, besides the standard ones.
version: "2"
linters:
  enable: [bodyclose, depguard, errorlint, misspell, nolintlint, unconvert, wastedassign]
  settings:
    # The architecture: what each folder may import. controllers/doc.go describes the folders.
    depguard:
      rules:
        rules: # pure, so its libraries are listed too
          files: ["**/controllers/rules/**", "!$test", "!**/stagetest/*"]
          list-mode: strict
          allow:
            - &api github.com/countersign/countersign/api
            - &rules github.com/countersign/countersign/controllers/rules
            - $gostd
            - github.com/aymanbagabas/go-udiff/lcs
            - github.com/distribution/reference
            - github.com/google/cel-go
            - github.com/gowebpki/jcs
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
            - {pkg: crypto/rand, desc: "rules use no randomness"}
            - {pkg: math/rand, desc: "rules use no randomness"}
            - {pkg: log, desc: "rules write no log"}
            - {pkg: net, desc: "rules read nothing"}
            - {pkg: os, desc: "rules read nothing"}
        process:
          files: ["**/internal/server/**", "!$test"]
          list-mode: lax
          deny: &ours [{pkg: github.com/countersign/countersign, desc: "see the table in .golangci.yml"}]
        telemetry:
          files: ["**/internal/telemetry/**", "!$test"]
          list-mode: lax
          deny: *ours
          allow: [*api, *rules]
        release:
          files: ["**/controllers/release/**", "!$test"]
          list-mode: lax
          deny: *ours
          allow: [*api, *rules, &process github.com/countersign/countersign/internal/server, github.com/countersign/countersign/controllers/release]
        audit:
          files: ["**/controllers/audit/**", "!$test"]
          list-mode: lax
          deny: *ours
          allow: [*api, *rules, *process]
        admission:
          files: ["**/controllers/admission/**", "!$test"]
          list-mode: lax
          deny: *ours
          allow: [*api, *rules, *process, &config github.com/countersign/countersign/config, github.com/countersign/countersign/controllers/admission]
        cmd:
          files: ["**/internal/client/**", "**/cmd/countersign-web/**", "**/cmd/kubectl-countersign/**", "!$test"]
          list-mode: lax
          deny: *ours
          allow: [*api, *rules, *process, *config, github.com/countersign/countersign/cmd]
    staticcheck:
      dot-import-whitelist: [github.com/countersign/countersign/internal/rollout/internal/stagetest]
      # ST1005 wants errors in lower case. Here, people read them as sentences. QF1001 rewrites
      # conditions that say what is forbidden.
      checks: [all, -QF1001, -ST1000, -ST1003, -ST1005, -ST1016]
  exclusions:
    presets: [std-error-handling] # closing what was only read
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
