apiVersion: v2
name: returning-volume
version: 1.0.0
description: >-
  An upgrade removes a PersistentVolumeClaim, and the next upgrade needs it again. The previous Pods must not keep the
  old claim terminating, because Helm would then create no new one.
