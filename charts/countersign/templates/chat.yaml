{{- if and .Values.chat.channels .Values.chat.secret }}
{{- fail "Set either chat.channels or chat.secret. The Secret has the channels in its key channels.yaml." }}
{{- end }}
{{- with .Values.chat.channels }}
# A channel's webhook URL is a credential.
apiVersion: v1
kind: Secret
metadata:
  name: countersign-chat
  namespace: {{ $.Release.Namespace }}
  labels:
    app.kubernetes.io/name: countersign
data:
  channels.yaml: {{ toJson . | b64enc }}
{{- end }}
