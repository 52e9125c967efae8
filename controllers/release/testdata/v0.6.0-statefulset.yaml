---
apiVersion: v1
kind: Namespace
metadata:
  creationTimestamp: "2027-01-09T13:18:11Z"
  labels:
    kubernetes.io/metadata.name: kube-system
  name: kube-system
  resourceVersion: "4"
  uid: 596ca303-120b-43b2-9267-01338a09d4f7
spec:
  finalizers:
  - kubernetes
status:
  phase: Active
---
apiVersion: v1
kind: Namespace
metadata:
  creationTimestamp: "2027-01-09T13:18:23Z"
  labels:
    admission.countersign.dev/governed: "true"
    kubernetes.io/metadata.name: prod
  name: prod
  resourceVersion: "406"
  uid: 84bee6df-e356-48a8-8998-d0db18716d29
spec:
  finalizers:
  - kubernetes
status:
  phase: Active
---
apiVersion: countersign.dev/v1alpha2
kind: ApprovalPolicy
metadata:
  annotations:
    receipts.countersign.dev/config-authors: v1 admin@example.com eyJwYXlsb2FkVHlwZSI6ImFwcGxpY2F0aW9uL3ZuZC5jb3VudGVyc2lnbi5jb25maWctYXV0aG9ycy52MStqc29uIiwicGF5bG9hZCI6ImV5SmpiSFZ6ZEdWeUlqb2lOVGsyWTJFek1ETXRNVEl3WWkwME0ySXlMVGt5TmpjdE1ERXpNemhoTURsa05HWTNJaXdpYm1GdFpYTndZV05sSWpvaUlpd2lhMmx1WkNJNklrRndjSEp2ZG1Gc1VHOXNhV041SWl3aWJtRnRaU0k2SW5CeWIyUWlMQ0pvWVhOb0lqb2ljMmhoTWpVMk9qUXdNVFl4TlRnMFpHWmhZMlk0TW1NeU1ETTVORFkyTURJMVl6STRaall3WkdJeFltSXlZbVk1TURkbE1tSmhOemc1WTJVek1HTmpNVGsyWlRKa09XSWlMQ0poZFhSb2IzSnpJanBiSW1Ga2JXbHVRR1Y0WVcxd2JHVXVZMjl0SWl3aWMzbHpkR1Z0T21ObGNuUnBabWxqWVhSbElsMTkiLCJzaWduYXR1cmVzIjpbeyJrZXlpZCI6IjgzMjRkODVhNTgwOWFhOGYiLCJzaWciOiJIOEEzY1QvU3NqeXI0eXRFbllvdEtNTDUwanQ5TE94UHAxS0I4aDRoaU9nSUdyVUFWQU9RVTlTYVM2L0F5SVZDTXZsUjNQd094SDhiekZSWFJyLzNEdz09In1dfQ
  creationTimestamp: "2027-01-09T13:18:23Z"
  generation: 1
  name: prod
  resourceVersion: "405"
  uid: 8588fc46-abbb-4d9c-9198-5460f5b2f5b5
spec:
  namespaces:
  - prod
  rules:
  - groups:
    - qa
    name: qa
    requiredApprovals: 1
  - canVeto: true
    groups:
    - security
    name: security
    requiredApprovals: 1
  unknownAuthorPolicy: RequireExtraApproval
  validFor: 24h
status:
  conditions:
  - lastTransitionTime: "2027-01-09T13:18:23Z"
    message: ""
    observedGeneration: 1
    reason: Valid
    status: "True"
    type: Valid
---
apiVersion: countersign.dev/v1alpha2
data: H4sIAAAAAAAE/2zPy0orMRwH4Hf5bU/mNJe5JH9wIbUgeEGwKFRcZCYpjs1MSpJRSum7C67dfdvvjC+f8hhnkGCYl6n36ZdlnDwIksuu4qLiZisUCU1S/pdGdrUSptmBYQhLLj6B0Jh2sIqrSkjeV7XqZWVk21VcKKUtN67ed2Aop6MHYR3nkmIAwxDnkmIAnXEYZwfCnT9lMBz8KYPezhgdCFrJ2unGNpoba/UeDMelD+MAwvTabrR7udl+DA/9477ZPq3iKnw/C7/46f6wblfxs7GbePsvX4Ehh1hAsGAYkrfFu+vy55XvcHm/XH4GALAslbIlAQAA
kind: AuditRecord
metadata:
  annotations:
    countersign.dev/limit: "104857600"
    countersign.dev/size: "1356"
    countersign.dev/state: 8324d85a5809aa8f
    countersign.dev/state-format: "2"
    countersign.dev/subject: Keys
  creationTimestamp: "2027-01-09T13:18:22Z"
  generation: 1
  labels:
    countersign.dev/record-number: "1"
    countersign.dev/record-type: Control
  name: "000000000001"
  resourceVersion: "387"
  uid: c4d64408-efc0-485e-a36f-5e1cce321fd4
summary: Keys
---
apiVersion: countersign.dev/v1alpha2
data: H4sIAAAAAAAE/wBwAY/+eyJ2ZXJzaW9uIjoxLCJudW1iZXIiOjIsInByZXZpb3VzIjoic2hhMjU2OjVhMTE2YzQzZjRhMjc5MzMzOWMwNDEzZWYzMzI0NWZhNDRhY2E5ZDgyN2E5ZTY2OTdhM2Y2OTNkNTAxMmNmZjkiLCJ0aW1lIjoiMjAyNy0wMS0wOVQxMzoxODoyMi41NzA5ODY0NDNaIiwiY2x1c3RlciI6IjU5NmNhMzAzLTEyMGItNDNiMi05MjY3LTAxMzM4YTA5ZDRmNyIsInR5cGUiOiJJbnZlbnRvcnkiLCJpbnZlbnRvcnkiOnsia2V5cyI6W3siaWQiOiI4MzI0ZDg1YTU4MDlhYThmIiwicHVibGljIjoibVc2RThkVkRUaGNNYk5mNVRQL28vbHdTMWV1ZW1Ma0M2L29qNWFFb0grcz0iLCJzbG90IjoiYSIsImNyZWF0ZWRBdCI6IjIwMjctMDEtMDlUMTM6MTg6MjBaIn1dfX0DAOZylkhwAQAA
kind: AuditRecord
metadata:
  annotations:
    countersign.dev/limit: "104857600"
    countersign.dev/size: "1548"
    countersign.dev/state: "2027-01-09"
    countersign.dev/state-format: "2"
    countersign.dev/subject: Inventory
  creationTimestamp: "2027-01-09T13:18:22Z"
  generation: 1
  labels:
    countersign.dev/record-number: "2"
    countersign.dev/record-type: Inventory
  name: "000000000002"
  resourceVersion: "391"
  uid: 5d299157-6036-47af-9249-cd2c81eb8916
summary: Inventory
---
apiVersion: countersign.dev/v1alpha2
data: H4sIAAAAAAAE/4zPzY7TMBRH8Xf5r91RYjcfvitGCNYjhFhQdeE4t9SaxE6v7TJR1XdngcSaBzhH+j1wZ8khRVCrEOs6sYCMwiZ8D6lmEPLV6a4nZ4fRttNsdN/YwTi+8NRO1mru5mN/cf1x6js79NoOo5l63U59x2bQY9v29mgMFEpYGQTd6OHQtIfGfm8NtSNp8zLacTBdr4efUPBLzYUFhM723pnGHFrdTIejmfTB6n44NK0xo2vsfLwMUCj7xiB8TrFIWqAw7aAT3LyG+Ik/3Lot/OLTCoW858IreZYSLsG7wjgr1Pge0+/4xpJTBBWprOBTLJIW0APvIc4gvKUl+B0K0a0MwiZphsKWluB30APRrZw35zmDTtgkzTgrSF04g04PRLcyCDcHBeFbDcLz67ZJurslg1qFX5LqlkEn3BzOT/X3CUJmXyWU/T/KzL5KKDvOCt7FH1wSqEjl51nh7pYwf00Cgj5em7XJ+Od/reWa5C0twe8gfONbDcJfPoq4122TdHcLns/nnwEABgrduTYCAAA=
kind: AuditRecord
metadata:
  annotations:
    countersign.dev/limit: "104857600"
    countersign.dev/size: "1566"
    countersign.dev/state: sha256:40161584dfacf82c2039466025c28f60db1bb2bf907e2ba789ce30cc196e2d9b
    countersign.dev/state-format: "2"
    countersign.dev/subject: Policy/prod
  creationTimestamp: "2027-01-09T13:18:23Z"
  generation: 1
  labels:
    countersign.dev/record-number: "3"
    countersign.dev/record-type: Control
  name: "000000000003"
  resourceVersion: "407"
  uid: 13ffd92e-5cfe-4ae3-a790-ac399d88f946
summary: Policy prod
---
apiVersion: countersign.dev/v1alpha2
data: H4sIAAAAAAAE/wAwAc/+eyJ2ZXJzaW9uIjoxLCJudW1iZXIiOjQsInByZXZpb3VzIjoic2hhMjU2OjIyNTUzY2MzOWNlYjk3ZmUyNzYzMDBlNTIwNTA4NTQ4ZjJjNWQxODhiOTFhNzY2M2M2ZWRhNDdhN2VlOGM3ZTAiLCJ0aW1lIjoiMjAyNy0wMS0wOVQxMzoxODoyNC4zODM3MDcwOTFaIiwiY2x1c3RlciI6IjU5NmNhMzAzLTEyMGItNDNiMi05MjY3LTAxMzM4YTA5ZDRmNyIsInR5cGUiOiJDb3ZlcmFnZSIsIm5hbWVzcGFjZSI6InByb2QiLCJjb3ZlcmFnZSI6eyJldmVudCI6IkJlZ2luIiwiZnJvbSI6IjIwMjctMDEtMDlUMTM6MTg6MjQuMzgzMzY0MDYyWiJ9fQMA/269DjABAAA=
kind: AuditRecord
metadata:
  annotations:
    countersign.dev/limit: "104857600"
    countersign.dev/size: "1462"
  creationTimestamp: "2027-01-09T13:18:24Z"
  generation: 1
  labels:
    countersign.dev/namespace: prod
    countersign.dev/record-number: "4"
    countersign.dev/record-type: Coverage
  name: "000000000004"
  resourceVersion: "421"
  uid: 3936abeb-c8b3-4bb5-9025-44bd924c8109
summary: Coverage Begin prod
---
apiVersion: countersign.dev/v1alpha2
data: H4sIAAAAAAAE/+xZWW/jOJf9Kw0C89RKR7stAQN0J7FdVsVKotVWKQ8UeRXLpiRGomwngf/7APKSVKq6UcDMfJgBvjwF3O69h+cckvIb2kDTFnWFbEVCVVdm0CDbkBBvYFPUXYts1C6xapi2SoZmPtRyFWCg6qqpDnMwLayZoBNL01QyJIpm6rpJdVmTNUo1w8w0rOUG4EEGBpKQKEpANlJldXAhKxeyFSiarQxt1fzDMjTdMAZmgiREWNcKaJCNDMskWJO1C0WVswtdy9QLSzUHF7KiaUMsW1TPB0hC4oUDspG/LQRZIgkVFNmI5nhIM6xe5FTPLnQZ9Issy+iFmVlDSya6amiDy3ZbCLK8VJCEGmCAW0D2G6pwCS3HBJCNeFNTJKEKl4Bs1C5rjiTU/XIEtJdQuy0EWSL7DQGvybKHugHc1hWy0X1Tl7UAJCFRv4Ody8NMI1ammzoZKIaiy7KFddB1CirFVMUqNuQs10wguUp11VBzOsQKlXOcDVXTQhJqBW5E8PeID3XDlAcJklBR4idokf0NkbqrBDRt8VT9wWqC2SWFssac2xvlzxMPTEPJKVFVGQ8zeaDhnNBcV3WsDxRD0XIjw+rQNEyaDWRZNYwBGJkMdJibVKeWhdGjhGBTUKgIIPsNNbAp2qKu3CP5FAmRuhJQCWSjt/TEhhTZ6S/xIUVSeiwpRfa39F9SVIoepRSti4r2eX4MSWFzearxcqP26VW4hH5gu6z5uaXlmByaeVPTQ3NXZsfalb6hhWZTkENpb4dp3y/E60b80LsU4hCG141IkT2UpT6IqEnNUmSnKLi+79cXuHkCcX8aNpT3j1KKtnWzZjWmH0LtpY/hafZD8GMoQ9fUXwpm6Jr6YzCa/RjqIi+aVvTp/i8FfJRS1NZdQ+AE5RK3y+OOYdUw7YEFhpXDQNZ1AppqwWA4yLBmgqWYNNcGBjHpAA9z1TBzC+eykquWTIg5zKgma5n5+wBDRjDNDIXCcJBbemYY6hDrlAxVklmH3T4T6gY4q19KqMSZLcdsan4E6HOGoGeDfJDBgOQwtBSgFh3KYGmZaVBjoBFsZrKpgToYZANdMXJQTaJSYg1kQzPl4fB3gwyHJmRYpUODYh2bmYFz1cxN08iUPNe+z9AXWEDeMR8+pdjvYA8oB5Ii+y1FddZCs8GiqCsfSF3RNkW2cmDJUwNtewOYsqKC915TlqUUNYBpUUHbThpMPvQqhpSilmAGN/W2ugGGX96naoe5/6yczxz7seXEuv3jXkpRy4F8OXGCEErlnBAwKcUDRdM0WTWNfKBSi1JVz1MkpagraIrs9JdOjX6TT6I7UfAM9T+ToYeJAW7BFw0W8PTSM+WKdTBpAKp+xIHcfcfZgtr34W8pamrGiuop5BQLOGxbiXd+1zwdLEo1/iNFUt8YVniDC4Yz9qFrL6X9udzH8L5frO+DkrP3pUFgigU+BGI4A9Ye/sec90sc0tyfsD8kSepK4KKC5oRRf5Qd9uRf4vrSMeR9x9h9zQpyAHuau7W4b6D9QbB9OZ+c8lzFB9uVPnj7u3v/4Ni9YZ5Vcd/U2RHQHBesayBYNtAua0ZTZGtSijg0RU0/CKdXRkcItO3HsYqUIkG4X5M1iAPWRz8/pdPvYVFC3Yl3qSl7KUUNHNjVpsh+20spEtCURdXLfQZti5/gHouDci4pbC4/9F+w+qnH5ydz3uEdFwyOtdOq/YD79eHmOD6fDw20Ajfiw9y/2Ba/tH2MliyBdgwa93QcU8hxx8TFuSdFUopaIF1TiJfruhKw6+Hoq38vq7ej+0/YavJ+39vKWbifPZLhl7o7wQtNW7QCKhHVrCvhmuGi9EBAJYq6Ohf/lqLtEqobYCDgcNnwQOCi6jPdLqHyCWafenrRAAMi6uYkZUGWtz+RWe98h/HNpiDwDs3hhN+8JxccFXy6bXyv4eqMaS/rfsnzAYB7ws1qejhfU+QBpnFTCLirCBwuU9/RKEUNPHfQip5UKWpF3ZyUrkyKozEckpvV9NAxLhi0L62A8hhfYNG1KbLf9gcTf8/xUNzPfHNa3TNMIEXnK0G/9vHCI44YHFH9DoGfudg7vGcszuo/4QjV5ojoOT9/FARTd9InscGsO9SHjxroHajP6uO98/P9vZ/cD/1lszoW+d1OfGL+/6SgP+xgV4kTHGXdVeKDYfR0+miPh3Nj//j/wg8e90g6cTn4u+ewkSAJPWEBfzuifycLaP/hgZcgCfGaFaSAFtnfEG9qih4PwYsGKLLV44CDsVWiRfa3t9NLtx8uoaZj8F37M0bva/zFeVNvMGv7Z9tTU3e8RfY39IzRo4QIriIQNbJF04GENiDqq5ebg8UeGvfSOd7JZPuX+CHDv1v9PPRzjP2jhDaYFXRcN8hGQ1OX3//Q/lFCuBPLummR/Q1R2PwJO1xyBn+QukSPEmoBH0FoOnZ6/F/2FXctNMhGmBUEvpsm9afgz9/YSV8MgYILZKON8tsP0387Pif+u+/93+DF2S7mrM3U8Tr6wraJPzWn5XhLJju+UMcyjq3uVku65NpYZVrU0Un0QlRWZYWhZprHbqvF7qvKXzNVL26v39earuoimbOvuHSmUcXXnpIYfsw3ODRC/Ooks3VkBqHn0pES+nOa4OCvbRA4DoS7EGvsDpeuHITeGNaKiSdL15vsmmBNk5nMOFVZkYWJHLPlHVXYPCh3Di4tvpCXXynjN/7cdbIgqheMRji0uF/xpffKND9mGo69eTYRDi4tHq8pxiPrS1iyJBoxOS4VbzZmfHZz5XpKuA3G9CuOmAjn3l0WrpVA9hqqMDOcs7toJL/6MdNwPHuBL8n6QV6rfqxMiDqeB+XOwXPK4zVtM8YXwerKwaXFF69OjUfKcxQ491nEtECmDjBmZhN2543X23jOVzAyQi+4cr3RSIkjz89GxigsBY5GvIkj6kHEQr9c3kUjh8cld2eMz4NScbNotA1iHkHERRh4STRKmiCkGI/Zc6KxO1wKHozcr1jh86C6Ws3KnboomeOumfAquvJHXE0mSoTD3Y2/Gq9mLDH8mG9wxObw5SqZseQqZssaT5zFQ+Xi8DV6XqymWxzubvzSWGXBereQly4OrZaobBXJEY/HroYjtghjdo9DZgSh58zkXfgwX86i0UiJ1t4Y1tazF3j3eL1+iVTmEJkJd54UWWi0fsw3OOIiKHcYr5MmZtSjI+M5KpU7HPy1jQPHc8Pd3C+Fm0WRHMQKxiPDfJgv76LRehusaYxD1s1u5OL22nnFMe0Wc08hZfQ6XfEMXpwmmTOeXE/N6erpdbby1nc30dINnrZ38Xh5N1kUt9fOK45JcVc4bjJnS+9a1Hc30SpmbueNl002XjR38ysz9C2B1a0evSbxTEuuPc0ZuZGrJq9jZzYhr+F4oSzK7WtS0hCvpi8zzdkuSqX1tZlORu6tG7Ikrtypp0QhjpxZpnpXYSBb00qh+QPaS2+o6RggG/GmppctkK4pxAuSUNdCg2yU1dmfsMMlZ/AHqct//Gr6g798mvxvd/m/6S5fKWPcn7tOFjnbeOXEUHo3fpA42drYxJHnzELjmUwU15sseRA4rhux5zBw7jxZfg0iL4KRMXqY0/tIDrcx87zZmH+J5gx7ctIEsTKGiIXRnCZZxMygVGLM+LNfijtvtN716pKtL958ib2RI+KIOu5IeY6D6OR2MS7Hi6C6KmYrjwcq+4on7vShYsVM4a0fMw3H3iIodyscnutpHsod8+REXshUz0Y7EVRJEcrs1Y+VNcTT16iiKwjXaqSxr8D4PFiNV1m83SaR+zUZ7W78crl+kNeqH3OHysrzQvNcbxTJQei1UaiEQZC40YSoQczxImScqqzIAqbEgRPh0OJ+4Lqw5s+BTJ3ZWglmMceeEmnB2POxwkQ09+6jiavH8XrrjpmIy6UbKfw5XtME1vpLGLMyDGRrWmwLorIqK8cynTuMvEzNWGsLrEYGjh+Ku2Kqz16ncnLzpCyCUJ/dsOUiWJanedNVXWSR5wUa85KI80Cjt95auY/GrgsjJ/TDnRHEyvRutNjSifI6C51NMKHbheaV/hc29kIn8VfUwari3KrsFm5YO1N4lIycLgrpKlu7MZQLnShPGl0vd345dh7YyLr3HWs+l9H+UUK1WEIT1QJaZH97lNAaXg6XuP6XkaGm6nRoYGMoWxgPcyQh3mWsIMhGZWyOhjS6CZZklrm5Edxf1pds6yvQQXm7vjYv65WBR/WX39v/RPtHCVW18LoK2d8+fgH8jWboUUICWgEU2aLpYL/f/9cA505JKW0aAAA=
kind: AuditRecord
metadata:
  annotations:
    countersign.dev/limit: "104857600"
    countersign.dev/size: "5318"
  creationTimestamp: "2027-01-09T13:18:26Z"
  generation: 1
  labels:
    countersign.dev/namespace: prod
    countersign.dev/record-number: "5"
    countersign.dev/record-type: Switch
    countersign.dev/release: shop
  name: "000000000005"
  resourceVersion: "522"
  uid: 025d5015-8a60-494e-b8a1-b077cb8f78df
summary: Promote prod/shop
---
apiVersion: countersign.dev/v1alpha2
data: H4sIAAAAAAAE/+yY7Y+bOvbH/5Urv/2FuZinQKSftDcTyIQppDHYBLd9YbAzIRjwAJk8VPO/rzTdbat751Z7V12pu+pb5KdzjD/nfL8fwZPoh6prwQxOQHtsCtGDmTMBqhdPVXccwAwMe2bYzkxnprAKx7U8BqdG6RncNXTHMjyuc8uzTWa5hTB1g1umDaeO5dqmwS3Dmnoe5K5tgAkYq0aAGTB0Y6rpUNO9FJoz6M5M88aAruVY1tSkYAJKeRxG0YMZsD2nZKZuatDQC80yC0PzDGeq6dA0XaZ73NpNwQSMFyXADNzuWfsgBjABLWvEoFgpwAyovuNgAooLmL0DjDdV+zdxZo2S4qbsGvBhAso9ax/EAGYfwa7vmteOaFg3hmXblgsNk4IJGLvXAjGsG9PULdea6i4FE9AVB1GOA5i9+wjqquVgBlAnxbxqedU+gAloWSPADJTdsR1FP1QPrdYLKdggNKZU3z2JXhuL3ruCCThWHMyAa7o7S9ietuM7qFmOZWguL5lm657HSxe6U8cEE8DKsepaMAO3vWCj4N/I/u9D21VC8gHM3n0Eio17MAN9JwUSuxumqmXfHRWYgCcmjwLMQF+w8oYdx33XV1c2Vl17U7vDTdWB58kf5r+k4Mvc20/XjDopXhv9kpsvo7+Vo6+nD8dPSX83XIZRNLNB9E9VKVhZdsd2nKm+47OiGz98tfTH9+Cfob0Hs/d/HtR7MHn/cpEvw/Ag+pcvLWvEy5dvb/kePIPnDxPQi1JUagQz8AR/+cMP+Yv+i7iEp3wrh8IIanInTzRZOasmOJXLs8qNQGeZd3xj0iO9tQ+FSY58SS6lIduisg9sGRypgY/84PesjZ+KajWs2vleZOenPNtU6yqUAqvHvN5nokF3pJUhazyVStRHsr6grYqRD/WUoJBDqaLFPI5qaacB6gW2H3MTxcgnTrpVHfOhXyzHNYL1NcUojoh0iuV5jXSiZxkkkQ5VtJivCZRWGqChCCSmJorJklsZQXFMpIO2/C1ZcjvJpMmycEQtYplvmxnh68KXj4UhD4mvjKyOw1KXI7+bVwUJVGrIe2ysLmJ5RkV2hlnNB06UnWzjsJDUyeQ+ZNhTSbNn6Bqc8ma8LZbkDrXogMz9kC7hmjdhmmzjsKjtLq/3iGFPJZKkBNt5WmM7Jf6pCGhGahXjw7xDulTckJTA7pTJfciwp5JWbYmxp3mNkpjQR1zvSeargfjEYrU8Rgu9enMbXlnGj/kWwbIh19VBFeIS9nQrFb1dOavDwzU6oHq9IPs4fTits2C/XubVm9vwyrKyWlfhPau9rQj2YbK0IanlGkPSkC1JeDLqtEWHDAdXdIcybMQmu8ZXlq2ueFtDep3XdGl3MQ5DZPIkPeTXIosVIzJiMoz5lpuxVFHaKlwu93ebxn5kS+7zq+6tWsh3G/A8+TfodRz3Xa/tpDo8fGbXzraEVUBDc7nLNcuErua6OtccyEuP61MhTAYmgJXjS0X6V9k1dc2pqxv/bex6ydCr5OLiSchOiX74DpT6B9a+xtSX9V+Q9AW9Pzg7/3jQnzz98XkaZAzSW3wI1giSIJU8ZcY+JYv5gLBU3JCUwO70mddbuS98hWiwT0gTb9dEMeLTLocYpv734unqcm/4drJEKcHjIvbDJNLpbXmH+nVaGzSIKQlWdqkTXNbxKtZhjs0w576XxU0oy5rOs5acUt/eFqZia/LbE/XlNTLprbijzaYNFqkfXfhBspJIiFt0u0l1b9VCvtuA58m3u0HBq1GbDidv+rnrsx3HNbxpoRlFMdUs3eEa21mWZgrDdJjrejs+/evktHUHerbp/sBdn+DV+NrDf/ftVus7cPNnd/e/2N3VXhwt9xHBxMLEP1MfphHBZ+LThLxGI0neopRk+WF+nxA6bA4oIn4YU0Jrjr8bjYzcjClrqXVvqoQY5YUYYVo2o5Wn8X18DS55benpllvlIiAJRMeSKJzdlfqGhHnWwFPczqsiqGGRogA35z5pyGljkg0mJESYBKw5h8ynMYX8ktXSp9fXaJR8kkq/fZJKX+Rp0Y2fScQcy2NMlBo0C1uzSmZohWUIzfUEc4WjTy3213s4UzemtmUbNgU/5dF3k0ckUHlyCPdEtwdM+Jo1qytpSb3R5TXJdMiW4ZZk8i3DSuWHGDF8XiSH4BBJaieZemJEbnGL9uRK5pncd2wZ5ps2ZvhKHvPD6sTweZEc5lV0kNckU6doGR9Jc442unIywq3Il4+FIbekVjnB2CZBfkIyxEgqSgKU4YCoZBuHBaYj9XkmsHwsDHnIAtqnzfmeGJtT6VOGsH0hraojHarkUH+H8h8y1NBTYtIVbZVaB+i+rMY2a9E13kqHNjBi2HPSRUjShq7o8hyk5sMZ+b6ZNKEslwPkBOsJVM0bqI68Qau4JptCh1vS5lfWcCXSucq3/AkvyTUx4tvXH9yrZtBL+bcK42B8Lv+OZ01113Q1pjulZlmOpbGiMDTdtb1dsfNcq+B//dF97VT9oKbPn5Z/Lp6+dvH+I/X+d3u8aKWf9s2Pbt8EcRHgE64JjSTpY6KyIiAOhiRL/VfkRhswJOkGw+jMliijSxkRGe5zWJ7JdyvwYZ5ng5UFKo4zOifJaIlaLfhdXCM4D5lxVuUC5WVaQ6aHMk35bSK7PlrI8xt96JkejlzSPDZVnTWnPk+RSfSAcKxCWtsx1VH/BnIYy9yiBJ3STM5x+oU3HyagFpdPLvQLTlzTsLhrM9vVPcbcHZgAdSxkVYIZaDLHdzlZpPsyKuKdnb79tftVnhIojqJ5U986v3YHm/nd3f8N/w+ePzw//30AwaPKPkMYAAA=
kind: AuditRecord
metadata:
  annotations:
    countersign.dev/budget: 2027-01-09 people
    countersign.dev/limit: "104857600"
    countersign.dev/size: "3858"
  creationTimestamp: "2027-01-09T13:18:33Z"
  generation: 1
  labels:
    countersign.dev/namespace: prod
    countersign.dev/record-number: "6"
    countersign.dev/record-type: Changes
  name: "000000000006"
  resourceVersion: "615"
  uid: 7b63d750-d7b9-408c-8177-3bdd1aa6c627
summary: Unapproved changes in prod
---
apiVersion: countersign.dev/v1alpha2
data: H4sIAAAAAAAE/+yYXW+jSLPHv8qqb4+d6ebFMZaO9KxjIGYCthvoNiS5aOh2wDQvgbZje5TvfqTMnHlmd2Z2Z85Z6ZFWe19FFVXUj/rXB3AU/VC2DZihEWgOdSZ6MLsega4Xx7I9DGAGhoJp5mSWI8GMaySgPskmpiaEKaDFTUvnIudCN5B1DbUpNHRDZMzgej6d5MLSLH1iQN3kGhgBVdYCzIAGtesxRGNoRUifoelM1680zdIRMibXKRiBXB4GJXowA6Y1yZkO9THSYDY29EwbW9rkegyRrk8ZtLixuwYjoM6dADNwU7DmSQxgBBpWi6FjuQAz0PUtByOQncHsHnBx/Jc4sbqT4ipva/A4AnnBmicxgNkHsOvb+lsJasaVjqbGZDrRjRSMgGq/Y3Wtm6YOrek0BSPQZnuRqwHM7j+Aqmw4mIFQ9McyF58yfCtu24EROJQczIBl6JxnOzieIqSNDWbyMTOsbDy1DGPKDd3MuQVGgOXqrWPgphdMCf4Hlf194rtSSD6A2f0H0DFVgBkYOpFfdW2vhvtCqe4RjMCRyYMAM/DhATSsFg9g9gAKpboHMHoAXdurBzCbwtED6PpWtXkrH8DsAUQ36wcwegCK9U9CrdtePYDZFE7hK3gd/TacOnfiizg3H9u9XH9lWDZK9A2TUc92uzJft7LMz19ZDWIYyrb5dbcrm1KdwevjCPQiF2WnwAwc0S9cHP8lTqzupLjK2/oX+Is4ey/JVg6Z5lTkVr6k4XKyrJ2X3D11ieZARq3DnZ4e0htzn+nkwF1yzjXZZKW5Z65zSLX4wPd2z5rgmJXLYdnMC0FPx4RuylXpSRF3z0lVUFHjW9JIj9VWF0nc+7I6420XYBvBiGCPI9n5i3ngV9KMHNyL2HxOdBxgm0yibdcyG9mZq1YYVZcoxoFP5CRzTysMCaQUER+izl/MVwRJI3LwkDkyTnUcEJcblOAgIHKCt3xNXG6GVOqMego3mFHb1Cnhq8yWz5km96HdabQKvBxKxW/nZUacLtLke+J0Sbj3CgLN4Uv/GFZaSM1Vpi0vGyr9DWxPycWjIpbPmSYZRsk5jjkNHLn1t7zEiCAaLU1uy45rcu9X6SW1Ay+oZC9suSVbvIoqEm4kIaSyVkR6t1GVOiw+LcK6YJn0hkSTXlDJQyQlIy4uosipcid4DqVDyEVqSeRhRlO8jmB5d+NdGOWHZItRXpPLct9l4uz16VZ26c1ystw/Xfw9rlYLUgTR08uKOsXKTcq7G+/CaF6uSi+NHS9KockCe3nMoHEKFhsztolBovkxsvNzXqGE6Tj2txstWOAFvvAkr7jCsaoJ6lRcV4ZPixN1n3RBUiMurTKUBdrEBuKu8ZLZToQ100lvCyeri8UmgtayQXy3Aa+j7xODZ595wa4FvBZiOhYZg2PD4Hw8hdZkDNHOhOZU5DuR/TQvTDiBOpqgP+XFFxN8/+EzGExD134IDaaha6+P3xhmKXLV9les676IwLOvxv4fivw9KIJCFr9RoaK2OSSa9IJKqrg+VQx6Qxpzl7vBrXBPfhabWiIDL4fyEDdp6Te8izQzFBRvyTbwsspsk6rALLa6sAoIjiQlmkp95Ayk6giWaUBgOvfhW7yUoPaFysJjsdWF0Zzgykapk5jYNskqIoWQaUglHnwoD/7iL6EKJXKu4/3cY7dek8IuDiN+jKFv5Fu55lD5abzUVw42OeJ3d7A9r6Jfz5vSmge2mmzkxqQRbzIZULzwId4vYVapu0wP7pLt/Mzr9hI3Xsz01gzqRPddbsc/SpXxruwH9ZktUJtwOOFobEwtc2wwgcZTiLKxYZkGFPlUmBb7ebZY5lSDSJv8Z9lyPyimxO4gB6GuqkMm+kYoMVyV7buu5eOG1eLxN+wZw69Wk3/o8/ehz2lLm/k+q4yXkEqdUZxE9WnP4koLKQozF/eb+iQxTGECuZHZJxU1aRlDeQmpGfJ6eeaaXGfSM1OHkxzKQ1QXZeg4XaTJ9wSlvXC6Fa5Sj7jKjRxOAoJXuD7hkEqdEbml+zmjtvxo72K6oinzbeMlirnhV6Yb7UkcusUppMbLOlwOyyboUs0s+C05p1u/XEl1vayVFFRWy31brhb+OXA3RkBttFr8aibUNtLyk995OVk2xIvR5kLtVuO33TxCvL/Tu+cNNfWMkHXUpCSrzUO4Jc+hxCUnwSnYxsaGVJfY7orgItfxIj5Sl+yjiKCsUs+R+3QOSMf8vUxDqtIwDu54VNBIk/skdvR1BMsdQRZ4Hf1bD30axFCoT6rt47/+fzccZEwtqLHJ2LgW5tjQc3M8vUZ8LIypaewYu55cWz+94fxGpH1nw/m8htRM5cUdy4QcfmAlEXUnmRJXQyfyq7xtFCsb0Q/3PHu8Kmv2JL5YafL20CjRD+VTcyXbnMl3XNQt67rZEX2Fm070Qzko0SjSykMtbiQrayyUaFTZNh+F0dVLIZqFkEIJ/n9/QJgz+S3/lvusYU+iFo36jhDrxbEcyra5LQfV9ue7si7VV+AcPkrggNXiqyCf61cLxThT7Er+u/LfNX6TsL8rtmiO96EdRcvAffx+mG95vrVpfZDyOy/5OcdvOb99wT+VaC+G9tDnYvg5NyX6umyYKtvGF8PAnsSaqeL//Yxv9/UPX/nYykMt/PbQqOGeM8Ue/yQL3gw/VNpeDIr16ofaMOSF4Acp+j/+rN5aNoj80JfqfNM2SpzUn9T9i0K7PcvFWvRly0ORtw0f3k4NddsL55NO0v+5PPxVlwcX3+L9nBHUnpIqXWUuXoTbwMsi0iaSk7edvVYpi+UlpCYVsktCKtcs7noqC7YhXcLcoqS2d6HSR6xenn1X+hvYviT7pZlD+Zwv5vtMpkNkB++FlFuxmHustrpYU+9jBw+44pTYpkeaLhDEP7GLF8VQXkKK3IziW9JIj9VWRyS5BNSxcX1KmfZyIi7aC0mW6S1eb2BrLsuXMtdkk9UO5FtP5uflhOpDyTRiMropV+XS8C9LmC6eUBLFhr+QRRIV9bJ8KXNNNst9W6ba6bS6USumeXbkmiF2sMooTll1ajDFEyZTI4XwmMQpEk4Xr6i1DiMnjGOPpPsEZa7XhI59TihmNLR8hkhDouAurActREGc1qc2sNMFj/BdEMcv+Da31qFnbbcQvD6OQCXOHy+Zb5fKqa4ZfGoycwotxqY7MALdIZNlDmagphN7yskiKnI/C3ZmtH7XvpMvIRIHUd9VN5N37d5kdnv7X8N/g9fH19f/GQBoW4q1hRYAAA==
kind: AuditRecord
metadata:
  annotations:
    countersign.dev/budget: 2027-01-09 people
    countersign.dev/limit: "104857600"
    countersign.dev/size: "4289"
  creationTimestamp: "2027-01-09T13:18:33Z"
  generation: 1
  labels:
    countersign.dev/namespace: prod
    countersign.dev/record-number: "7"
    countersign.dev/record-type: Changes
  name: "000000000007"
  resourceVersion: "616"
  uid: 1fa09ccf-7ae4-4d0c-ba5d-e95e9d361be4
summary: Unapproved changes in prod
---
apiVersion: v1
data:
  keys.json: |-
    {
      "keys": [
        {
          "id": "8324d85a5809aa8f",
          "public": "mW6E8dVDThcMbNf5TP/o/lwS1euemLkC6/oj5aEoH+s=",
          "slot": "a",
          "createdAt": "2027-01-09T13:18:20Z"
        }
      ]
    }
kind: ConfigMap
metadata:
  creationTimestamp: "2027-01-09T13:18:20Z"
  name: countersign-trusted-keys
  namespace: countersign-system
  ownerReferences:
  - apiVersion: v1
    kind: ServiceAccount
    name: countersign-operator
    uid: 5b138c86-fd26-4d2c-83be-351107e3a086
  resourceVersion: "381"
  uid: c00c7cd9-bcd2-4579-a242-aa383d4d9e8f
---
apiVersion: v1
data:
  config.key: 0mB4XjicW1Ae1Amy5g+b2rq+jZS97HZdc3Jgk/tUKa0=
immutable: true
kind: Secret
metadata:
  creationTimestamp: "2027-01-09T13:18:20Z"
  name: countersign-config-key
  namespace: countersign-system
  resourceVersion: "382"
  uid: 7449608a-713d-422f-8690-fdf100d14ce0
type: Opaque
---
apiVersion: countersign.dev/v1alpha2
kind: Release
metadata:
  annotations:
    approvals.countersign.dev/alice: sha256:000226c197ef154dfd9ef43b2dc7e7b89729b7a864305f3d9c93cd83f174e8ec
    approvals.countersign.dev/bob: sha256:000226c197ef154dfd9ef43b2dc7e7b89729b7a864305f3d9c93cd83f174e8ec
    countersign.dev/authors: '["dev@example.com"]'
    receipts.approvals.countersign.dev/alice: v1 alice@example.com sha256:000226c197ef154dfd9ef43b2dc7e7b89729b7a864305f3d9c93cd83f174e8ec
      eyJwYXlsb2FkVHlwZSI6ImFwcGxpY2F0aW9uL3ZuZC5jb3VudGVyc2lnbi52b3RlLnYxK2pzb24iLCJwYXlsb2FkIjoiZXlKamJIVnpkR1Z5SWpvaU5UazJZMkV6TURNdE1USXdZaTAwTTJJeUxUa3lOamN0TURFek16aGhNRGxrTkdZM0lpd2libUZ0WlhOd1lXTmxJam9pY0hKdlpDSXNJbTVoYldVaU9pSnphRzl3SWl3aWRXbGtJam9pWkdaaE9HUmlZVEl0Wm1RMFlpMDBNR1UwTFdKaVltUXRObUk1T0Rrd1l6UXlOVE0zSWl3aWMyeHZkQ0k2SW1Gc2FXTmxJaXdpWkdsblpYTjBJam9pYzJoaE1qVTJPakF3TURJeU5tTXhPVGRsWmpFMU5HUm1aRGxsWmpRellqSmtZemRsTjJJNE9UY3lPV0kzWVRnMk5ETXdOV1l6WkRsak9UTmpaRGd6WmpFM05HVTRaV01pTENKa1pXTnBjMmx2YmlJNkltRndjSEp2ZG1VaUxDSjFjMlZ5SWpvaVlXeHBZMlZBWlhoaGJYQnNaUzVqYjIwaUxDSm5jbTkxY0hNaU9sc2ljV0VpWFN3aVlYUWlPaUl5TURJM0xUQXhMVEE1VkRFek9qRTRPak0yV2lJc0ltNXZibU5sSWpvaVltUmxNVEV3TnpZdE1qSmhPUzAwTldNd0xXSmxPVEl0T0dZMk9UQXhPV0kxWmpNeUluMD0iLCJzaWduYXR1cmVzIjpbeyJrZXlpZCI6IjgzMjRkODVhNTgwOWFhOGYiLCJzaWciOiJqSVROQU5lcjJ6TldoUGlnTm5KcUQyelZINXRWYS9mOEhtNG4wVjJKckQ0UDBsdElnMWJzMVQ4UXo0U0hzNFJvc3NKclVsVHFjM0tGSnhVcDVUVmlEZz09In1dfQ
    receipts.approvals.countersign.dev/bob: v1 bob@example.com sha256:000226c197ef154dfd9ef43b2dc7e7b89729b7a864305f3d9c93cd83f174e8ec
      eyJwYXlsb2FkVHlwZSI6ImFwcGxpY2F0aW9uL3ZuZC5jb3VudGVyc2lnbi52b3RlLnYxK2pzb24iLCJwYXlsb2FkIjoiZXlKamJIVnpkR1Z5SWpvaU5UazJZMkV6TURNdE1USXdZaTAwTTJJeUxUa3lOamN0TURFek16aGhNRGxrTkdZM0lpd2libUZ0WlhOd1lXTmxJam9pY0hKdlpDSXNJbTVoYldVaU9pSnphRzl3SWl3aWRXbGtJam9pWkdaaE9HUmlZVEl0Wm1RMFlpMDBNR1UwTFdKaVltUXRObUk1T0Rrd1l6UXlOVE0zSWl3aWMyeHZkQ0k2SW1KdllpSXNJbVJwWjJWemRDSTZJbk5vWVRJMU5qb3dNREF5TWpaak1UazNaV1l4TlRSa1ptUTVaV1kwTTJJeVpHTTNaVGRpT0RrM01qbGlOMkU0TmpRek1EVm1NMlE1WXprelkyUTRNMll4TnpSbE9HVmpJaXdpWkdWamFYTnBiMjRpT2lKaGNIQnliM1psSWl3aWRYTmxjaUk2SW1KdllrQmxlR0Z0Y0d4bExtTnZiU0lzSW1keWIzVndjeUk2V3lKelpXTjFjbWwwZVNKZExDSmhkQ0k2SWpJd01qY3RNREV0TURsVU1UTTZNVGc2TXpaYUlpd2libTl1WTJVaU9pSTFZVFUwTTJRek5TMHpZMlEyTFRReVltSXRPREl6Tmkxa01HTTVNamhpTVRKbVlXTWlmUT09Iiwic2lnbmF0dXJlcyI6W3sia2V5aWQiOiI4MzI0ZDg1YTU4MDlhYThmIiwic2lnIjoiSy9BVXRCb3QvRjJ6RS85bWMxZ0JPa0NhWnBpYmNFSTVGMnZWSWdIYUR2aDhJWEQyRWtLNmREZjRCbzRZODRKU282V3YyTE14TkJlWi80cjI5RFFERGc9PSJ9XX0
    receipts.countersign.dev/authors: v1 eyJwYXlsb2FkVHlwZSI6ImFwcGxpY2F0aW9uL3ZuZC5jb3VudGVyc2lnbi5hdXRob3JzLnYxK2pzb24iLCJwYXlsb2FkIjoiZXlKamJIVnpkR1Z5SWpvaU5UazJZMkV6TURNdE1USXdZaTAwTTJJeUxUa3lOamN0TURFek16aGhNRGxrTkdZM0lpd2libUZ0WlhOd1lXTmxJam9pY0hKdlpDSXNJbTVoYldVaU9pSnphRzl3SWl3aWNtVjJhWE5wYjI0aU9pSmpZMlJrTUdaalkyVTJaR1JoTnpFek16TXdNalkxWmpjeVpEbGtaREkwWmlJc0ltRjFkR2h2Y25NaU9sc2laR1YyUUdWNFlXMXdiR1V1WTI5dElsMHNJbUYwSWpvaU1qQXlOeTB3TVMwd09WUXhNem94T0RveU5Wb2lMQ0p1YjI1alpTSTZJbU00WW1GbFlUZ3pMV1F3WldVdE5HTmtaUzA0TVRnMkxXRmxOVFE1WkRaaE1qWTBPQ0o5Iiwic2lnbmF0dXJlcyI6W3sia2V5aWQiOiI4MzI0ZDg1YTU4MDlhYThmIiwic2lnIjoib2tkdDd0K2tEUGNWMkhPay9Jc3U5VWZkbi8rb3VQNzRwVVIvbVdQTjdVamcwQlh0QVZFc2JlQ2JoQ2RBcG9YTEdOQjFlbE1Fem9DRjhMMHBMOWhYRGc9PSJ9XX0
  creationTimestamp: "2027-01-09T13:18:25Z"
  finalizers:
  - countersign.dev/release
  generation: 2
  labels:
    deployments.countersign.dev/shop: "true"
    statefulsets.countersign.dev/db: "true"
  name: shop
  namespace: prod
  resourceVersion: "655"
  uid: dfa8dba2-fd4b-40e4-bbbd-6b9890c42537
spec:
  observationSeconds: 1
  paused: true
  progressDeadlineSeconds: 600
  readinessGraceSeconds: 15
  replicas: 1
  scaleDownDelaySeconds: 3600
  services:
  - name: shop
  - name: db
  - name: db-first
  workloads:
  - name: shop
  - kind: StatefulSet
    name: db
status:
  active:
    color: blue
    completionTime: "2027-01-09T13:18:29Z"
    digest: sha256:f08b3c9b464c71514009a4e44de2dad2a2a50bf36ecf2d4252fd8a1d0fab8269
    epoch: 1
    images:
    - countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
    revisionNumber: 1
    startTime: "2027-01-09T13:18:27Z"
    version: v1
  activeVersion: v1 (revision 1)
  approvals: 2/2
  candidate:
    authors:
    - dev@example.com
    color: green
    digest: sha256:000226c197ef154dfd9ef43b2dc7e7b89729b7a864305f3d9c93cd83f174e8ec
    images:
    - countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
    revisionNumber: 2
    startTime: "2027-01-09T13:18:29Z"
    version: v1
  candidateVersion: v1 (revision 2)
  conditions:
  - lastTransitionTime: "2027-01-09T13:18:36Z"
    message: The Release is paused. The active revision keeps serving
    observedGeneration: 2
    reason: Paused
    status: "True"
    type: Ready
  - lastTransitionTime: "2027-01-09T13:18:29Z"
    message: The newest revision does not serve traffic yet. Waiting for spec.paused
      to be set to false
    observedGeneration: 2
    reason: Progressing
    status: "False"
    type: Released
  - lastTransitionTime: "2027-01-09T13:18:28Z"
    message: Revision sha256:f08b3c9b464c in blue serves traffic
    observedGeneration: 2
    reason: Serving
    status: "True"
    type: Available
  - lastTransitionTime: "2027-01-09T13:18:36Z"
    message: All required approvals are present
    observedGeneration: 2
    reason: QuorumMet
    status: "True"
    type: Approved
  - lastTransitionTime: "2027-01-09T13:18:36Z"
    message: spec.paused is true, so the operator prepares and promotes no candidate.
      Rollbacks still work
    observedGeneration: 2
    reason: Paused
    status: "True"
    type: Paused
  history:
  - approvers:
    - alice@example.com
    - bob@example.com
    authors: dev@example.com
    digest: sha256:f08b3c9b464c71514009a4e44de2dad2a2a50bf36ecf2d4252fd8a1d0fab8269
    image: countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
    reason: Promote
    time: "2027-01-09T13:18:27Z"
  inPlaceWorkloads:
  - availableReplicas: 2
    kind: StatefulSet
    name: db
    replicas: 2
    upToDate: true
  internal:
    candidateHasActiveSpec: true
    state: '{"active":{"approvers":["alice@example.com","bob@example.com"],"authors":["dev@example.com"],"listedServices":["shop","db","db-first"],"objectUIDs":["026d06d1-4895-4ae1-801b-49540ec8e59a","148902a6-47e5-43c5-871d-e4854faa7679","943ddbf0-8112-4a5d-a49b-89448d435cd9","98093093-2f52-4f2a-a450-d84788c537fc","a7e07ee8-eba0-44dd-8096-01f5058ecfeb"],"observationSeconds":1,"observedSeconds":1,"observedTime":"2027-01-09T13:18:29.315495Z","portHashes":{"db":"0b16d69996ca3af5","db-first":"0b16d69996ca3af5","shop":"5e89480357011975"},"progressDeadlineSeconds":600,"readinessGraceSeconds":15,"revisionHash":"d626ae8824a109bf0a323c435b96d9b5","scaleDownDelaySeconds":3600,"selectorHashes":{"db":"bf6d66a27341dae26d4ed5de20bc7fac","db-first":"a97c2c2d390312ed1539b2f746fb8940","shop":"44136fa355b3678a1146ad16f7e8649e"},"services":[{"name":"shop","workload":"shop","strategy":"BlueGreen"},{"name":"db","workload":"db","strategy":"InPlace","statefulSet":true},{"name":"db-first","workload":"db","strategy":"InPlace","statefulSet":true}],"sources":[{"kind":"Deployment","name":"shop","hash":"sha256:79e59fe7044ce329e787ba36e916df375c6d7a8f256f9af01f290cc68bd303b6+7aebcadb51de87f94b5528a4dc82cb91"},{"kind":"StatefulSet","name":"db","hash":"sha256:e4b7f7be7cfe891ed9d80e93b65d573ca6b063e277b7415fe26c2dc970536088+5c886eba2d85da4a6b5af26f665b1ff3"}],"specHash":"ccdd0fcce6dda713330265f72d9dd24f","templateHash":"sha256:15b0f46936013fc936f446c408606e884bc1bfc089e619fe59ad5163fca872cd"},"blockers":[{"reason":"Paused","waitingFor":"spec.paused
      to be set to false","actor":"Authors","commands":["resume"]}],"candidate":{"changedBy":{"dev@example.com":"StatefulSet
      db"},"changes":[{"revisionNumber":0,"authors":["dev@example.com"],"fields":["0405fd28e149"]}],"gateTime":"2027-01-09T13:18:36Z","hasRun":true,"observedGeneration":2,"readyTime":"2027-01-09T13:18:36Z","revisionHash":"bcdf2c28df44f61c862195ac9324c8f4","size":"Full","sources":[{"kind":"Deployment","name":"shop","hash":"sha256:79e59fe7044ce329e787ba36e916df375c6d7a8f256f9af01f290cc68bd303b6+7aebcadb51de87f94b5528a4dc82cb91"},{"kind":"StatefulSet","name":"db","hash":"sha256:1d8853efae4958628ffa5ee764d9f6aa9898df8b2b162b860f0d63b152044135+0ec236c2f25170038f3180b785ec7608"}],"specHash":"ccdd0fcce6dda713330265f72d9dd24f","templateHash":"sha256:15b0f46936013fc936f446c408606e884bc1bfc089e619fe59ad5163fca872cd","testTime":"2027-01-09T13:18:36Z","testedReplicas":1},"epoch":1,"heldStatefulSets":{"db":{"release":"shop","layout":{"selector":{"matchLabels":{"app":"db"}},"serviceName":"db","volumeClaimTemplates":[{"metadata":{"name":"data"},"spec":{"accessModes":["ReadWriteOnce"],"resources":{"requests":{"storage":"1Gi"}},"volumeMode":"Filesystem"},"status":{}}],"persistentVolumeClaimRetentionPolicy":{"whenDeleted":"Retain","whenScaled":"Retain"}}}},"history":[{"applyTime":"2027-01-09T13:18:25Z","color":"blue","epoch":1,"revisionNumber":1,"version":"v1"}],"inPlaceWorkloads":[{"written":"b5a9aef2fbe343c594504205522ee72e/db.countersign-pods-670352401c2be64f6b318610"}],"podContent":[{"workload":"db","hash":"adopted","state":"Promoted"},{"workload":"shop","hash":"d626ae8824a109bf0a323c435b96d9b5","state":"Promoted"},{"workload":"db","hash":"adaa4ceaf4da5c093232b885e816943b","state":"Promoted"}],"revisionNumber":2,"serviceUIDs":{"db":"a7e07ee8-eba0-44dd-8096-01f5058ecfeb","db-first":"026d06d1-4895-4ae1-801b-49540ec8e59a","shop":"943ddbf0-8112-4a5d-a49b-89448d435cd9"},"switch":{"epoch":1,"reason":"Promote","startTime":"2027-01-09T13:18:26.845607Z","patchTime":"2027-01-09T13:18:27.064087Z","settleTime":"2027-01-09T13:18:27.064087Z"},"switchedToActive":true,"uid":"dfa8dba2-fd4b-40e4-bbbd-6b9890c42537","unmanagedWorkloads":[{},{},{},{},{}],"votes":[{},{}]}'
    writes: 24
  observedGeneration: 2
  operatorVersion: v0.6.0
  passedImages:
    sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a:
      served: true
      time: "2027-01-09T13:18:29Z"
  phase: Paused
  replicas: 1
  requiredObjects:
  - kind: StatefulSet
    name: db
  selector: countersign.dev/release=shop,countersign.dev/color=blue,countersign.dev/workload=shop
  unmanagedWorkloads:
  - kind: RoleBinding
    name: countersign-release-approver-hq5dh
    state: Unchanged
  - kind: RoleBinding
    name: countersign-release-approver-tbr9z
    state: Unchanged
  - kind: RoleBinding
    name: countersign-release-author-flpjg
    state: Unchanged
  - kind: RoleBinding
    name: edit-4b2j2
    state: Unchanged
  - kind: RoleBinding
    name: edit-7sw97
    state: Unchanged
  votes:
  - counted: true
    decision: approve
    key: alice
    message: it counts for prod/qa
    rule: prod/qa
    time: "2027-01-09T13:18:36Z"
    user: alice@example.com
  - counted: true
    decision: approve
    key: bob
    message: it counts for prod/security
    rule: prod/security
    time: "2027-01-09T13:18:36Z"
    user: bob@example.com
  waitingFor: spec.paused to be set to false
  waitingReason: Paused
  workloadObservedGeneration: 4
---
apiVersion: countersign.dev/v1alpha2
inspected: true
kind: ReleaseIndex
metadata:
  creationTimestamp: "2027-01-09T13:18:23Z"
  generation: 4
  labels:
    velero.io/exclude-from-backup: "true"
  name: releases
  namespace: prod
  resourceVersion: "535"
  uid: 035c9e4a-be72-45f1-9ea8-181a39c10982
promoted:
  db: shop
  db-first: shop
  shop: shop
releases:
  shop: true
services:
  db: shop
  db-first: shop
  db-first-preview: shop
  db-preview: shop
  shop: shop
  shop-preview: shop
statefulSets:
  db:
    layout:
      persistentVolumeClaimRetentionPolicy:
        whenDeleted: Retain
        whenScaled: Retain
      selector:
        matchLabels:
          app: db
      serviceName: db
      volumeClaimTemplates:
      - metadata:
          name: data
        spec:
          accessModes:
          - ReadWriteOnce
          resources:
            requests:
              storage: 1Gi
          volumeMode: Filesystem
        status: {}
    release: shop
---
apiVersion: apps/v1
data:
  spec:
    template:
      $patch: replace
      metadata:
        labels:
          app: db
      spec:
        containers:
        - env:
          - name: SETTING
            value: b
          image: countersign.local/demoapp:v1
          imagePullPolicy: IfNotPresent
          name: db
          resources: {}
          terminationMessagePath: /dev/termination-log
          terminationMessagePolicy: File
          volumeMounts:
          - mountPath: /data
            name: data
        dnsPolicy: ClusterFirst
        restartPolicy: Always
        schedulerName: default-scheduler
        securityContext: {}
        terminationGracePeriodSeconds: 30
kind: ControllerRevision
metadata:
  annotations:
    changes.countersign.dev/statefulsets: v1 dev@example.com 0 eyJwYXlsb2FkVHlwZSI6ImFwcGxpY2F0aW9uL3ZuZC5jb3VudGVyc2lnbi5jaGFuZ2UudjEranNvbiIsInBheWxvYWQiOiJleUpqYkhWemRHVnlJam9pTlRrMlkyRXpNRE10TVRJd1lpMDBNMkl5TFRreU5qY3RNREV6TXpoaE1EbGtOR1kzTURNMVl6bGxOR0V0WW1VM01pMDBOV1l4TFRsbFlUZ3RNVGd4WVRNNVl6RXdPVGd5SWl3aWJtRnRaWE53WVdObElqb2ljSEp2WkNJc0ltdHBibVFpT2lKVGRHRjBaV1oxYkZObGRDSXNJbTVoYldVaU9pSmtZaUlzSW5WelpYSWlPaUprWlhaQVpYaGhiWEJzWlM1amIyMGlMQ0owYjI5c0lqcDBjblZsTENKellXeDBJam9pU2tKUFRsRkdWVE5JVnpNeVMxazJTU0lzSW1GbWRHVnlJam9pVlVzNWFERmxZa2wxVG1jelVIZHRPQ0o5Iiwic2lnbmF0dXJlcyI6W3sia2V5aWQiOiI4MzI0ZDg1YTU4MDlhYThmIiwic2lnIjoiZ2xxOCtOa2JETG5SRFRtbWRZakxnRWR6alZ4Z00vYUZ1eFpUOW9PSTFSUUJVZjY1bGJnSFEyYWRaWS9Ma1VnVTNLSms2S1NUZmxoNEZDdTRLNUUwRHc9PSJ9XX0
    countersign.dev/content-hash: b5a9aef2fbe343c594504205522ee72e
    countersign.dev/digest: sha256:f08b3c9b464c71514009a4e44de2dad2a2a50bf36ecf2d4252fd8a1d0fab8269
    countersign.dev/epoch: "1"
    countersign.dev/pods: '{"generation":2,"own":true}'
    countersign.dev/written: "1799500707155219"
    receipts.countersign.dev/config-authors: v1 dev@example.com eyJwYXlsb2FkVHlwZSI6ImFwcGxpY2F0aW9uL3ZuZC5jb3VudGVyc2lnbi5jb25maWctYXV0aG9ycy52MStqc29uIiwicGF5bG9hZCI6ImV5SmpiSFZ6ZEdWeUlqb2lOVGsyWTJFek1ETXRNVEl3WWkwME0ySXlMVGt5TmpjdE1ERXpNemhoTURsa05HWTNNRE0xWXpsbE5HRXRZbVUzTWkwME5XWXhMVGxsWVRndE1UZ3hZVE01WXpFd09UZ3lJaXdpYm1GdFpYTndZV05sSWpvaWNISnZaQ0lzSW10cGJtUWlPaUpUZEdGMFpXWjFiRk5sZENJc0ltNWhiV1VpT2lKa1lpSXNJbmRoY3lJNkluTm9ZVEkxTmpwbE5HSTNaamRpWlRkalptVTRPVEZsWkRsa09EQmxPVE5pTmpWa05UY3pZMkUyWWpBMk0yVXlOemRpTnpReE5XWmxNalpqTW1Sak9UY3dOVE0yTURnNEt6VmpPRGcyWldKaE1tUTROV1JoTkdFMllqVmhaakkyWmpZMk5XSXhabVl6SWl3aWFHRnphQ0k2SW5Ob1lUSTFOam94WkRnNE5UTmxabUZsTkRrMU9EWXlPR1ptWVRWbFpUYzJOR1E1WmpaaFlUazRPVGhrWmpoaU1tSXhOakppT0RZd1pqQmtOak5pTVRVeU1EUTBNVE0xS3pCbFl6SXpObU15WmpJMU1UY3dNRE00WmpNeE9EQmlOemcxWldNM05qQTRJaXdpWVhWMGFHOXljeUk2V3lKa1pYWkFaWGhoYlhCc1pTNWpiMjBpWFN3aWRHbHRaU0k2TVRjNU9UVXdNRGN3T1gwPSIsInNpZ25hdHVyZXMiOlt7ImtleWlkIjoiODMyNGQ4NWE1ODA5YWE4ZiIsInNpZyI6InUvaEhHUC9kL3lzUlFuWmthZnYwMTh0cWJZRDB2MllBV3FLTnFLZTg5Q29uRFVnVzdZNGNoNUlBdDZ4SkRoaGZmcU8vMDY2Ni93MDlXYkRRb09wVkFnPT0ifV19,v1
      dev@example.com eyJwYXlsb2FkVHlwZSI6ImFwcGxpY2F0aW9uL3ZuZC5jb3VudGVyc2lnbi5jb25maWctYXV0aG9ycy52MStqc29uIiwicGF5bG9hZCI6ImV5SmpiSFZ6ZEdWeUlqb2lOVGsyWTJFek1ETXRNVEl3WWkwME0ySXlMVGt5TmpjdE1ERXpNemhoTURsa05HWTNNRE0xWXpsbE5HRXRZbVUzTWkwME5XWXhMVGxsWVRndE1UZ3hZVE01WXpFd09UZ3lJaXdpYm1GdFpYTndZV05sSWpvaWNISnZaQ0lzSW10cGJtUWlPaUpUZEdGMFpXWjFiRk5sZENJc0ltNWhiV1VpT2lKa1lpSXNJbWhoYzJnaU9pSnphR0V5TlRZNlpUUmlOMlkzWW1VM1kyWmxPRGt4WldRNVpEZ3daVGt6WWpZMVpEVTNNMk5oTm1Jd05qTmxNamMzWWpjME1UVm1aVEkyWXpKa1l6azNNRFV6TmpBNE9DczFZemc0Tm1WaVlUSmtPRFZrWVRSaE5tSTFZV1l5Tm1ZMk5qVmlNV1ptTXlJc0ltRjFkR2h2Y25NaU9sc2laR1YyUUdWNFlXMXdiR1V1WTI5dElsMHNJblJwYldVaU9qRTNPVGsxTURBM01EUjkiLCJzaWduYXR1cmVzIjpbeyJrZXlpZCI6IjgzMjRkODVhNTgwOWFhOGYiLCJzaWciOiJ5UW03SjlGcG9UNjk4ZEJPMU1kWGpOalhlb25GdFU0b1VnSDhkbmVLc2NQOUVBWGFIdC84YVR2OWpPMGd4TXJyWGFOV2J1aytCU2oxRHBJeDVkU2ZDUT09In1dfQ
  creationTimestamp: "2027-01-09T13:18:29Z"
  labels:
    app: db
    controller.kubernetes.io/hash: 78cb6b7846
  name: db-78cb6b7846
  namespace: prod
  ownerReferences:
  - apiVersion: apps/v1
    blockOwnerDeletion: true
    controller: true
    kind: StatefulSet
    name: db
    uid: 148902a6-47e5-43c5-871d-e4854faa7679
  resourceVersion: "594"
  uid: 57110f76-f193-4cd9-8f7a-3e5e13300f4d
revision: 2
---
apiVersion: apps/v1
data:
  spec:
    template:
      $patch: replace
      metadata:
        labels:
          app: db
      spec:
        containers:
        - env:
          - name: SETTING
            value: a
          image: countersign.local/demoapp:v1
          imagePullPolicy: IfNotPresent
          name: db
          resources: {}
          terminationMessagePath: /dev/termination-log
          terminationMessagePolicy: File
          volumeMounts:
          - mountPath: /data
            name: data
        dnsPolicy: ClusterFirst
        restartPolicy: Always
        schedulerName: default-scheduler
        securityContext: {}
        terminationGracePeriodSeconds: 30
kind: ControllerRevision
metadata:
  annotations:
    changes.countersign.dev/statefulsets: v1 dev@example.com 0 eyJwYXlsb2FkVHlwZSI6ImFwcGxpY2F0aW9uL3ZuZC5jb3VudGVyc2lnbi5jaGFuZ2UudjEranNvbiIsInBheWxvYWQiOiJleUpqYkhWemRHVnlJam9pTlRrMlkyRXpNRE10TVRJd1lpMDBNMkl5TFRreU5qY3RNREV6TXpoaE1EbGtOR1kzTURNMVl6bGxOR0V0WW1VM01pMDBOV1l4TFRsbFlUZ3RNVGd4WVRNNVl6RXdPVGd5SWl3aWJtRnRaWE53WVdObElqb2ljSEp2WkNJc0ltdHBibVFpT2lKVGRHRjBaV1oxYkZObGRDSXNJbTVoYldVaU9pSmtZaUlzSW5WelpYSWlPaUprWlhaQVpYaGhiWEJzWlM1amIyMGlMQ0owYjI5c0lqcDBjblZsTENKellXeDBJam9pU2tKUFRsRkdWVE5JVnpNeVMxazJTU0lzSW1GbWRHVnlJam9pVlVzNWFERmxZa2wxVG1jelVIZHRPQ0o5Iiwic2lnbmF0dXJlcyI6W3sia2V5aWQiOiI4MzI0ZDg1YTU4MDlhYThmIiwic2lnIjoiZ2xxOCtOa2JETG5SRFRtbWRZakxnRWR6alZ4Z00vYUZ1eFpUOW9PSTFSUUJVZjY1bGJnSFEyYWRaWS9Ma1VnVTNLSms2S1NUZmxoNEZDdTRLNUUwRHc9PSJ9XX0
    receipts.countersign.dev/config-authors: v1 dev@example.com eyJwYXlsb2FkVHlwZSI6ImFwcGxpY2F0aW9uL3ZuZC5jb3VudGVyc2lnbi5jb25maWctYXV0aG9ycy52MStqc29uIiwicGF5bG9hZCI6ImV5SmpiSFZ6ZEdWeUlqb2lOVGsyWTJFek1ETXRNVEl3WWkwME0ySXlMVGt5TmpjdE1ERXpNemhoTURsa05HWTNNRE0xWXpsbE5HRXRZbVUzTWkwME5XWXhMVGxsWVRndE1UZ3hZVE01WXpFd09UZ3lJaXdpYm1GdFpYTndZV05sSWpvaWNISnZaQ0lzSW10cGJtUWlPaUpUZEdGMFpXWjFiRk5sZENJc0ltNWhiV1VpT2lKa1lpSXNJbWhoYzJnaU9pSnphR0V5TlRZNlpUUmlOMlkzWW1VM1kyWmxPRGt4WldRNVpEZ3daVGt6WWpZMVpEVTNNMk5oTm1Jd05qTmxNamMzWWpjME1UVm1aVEkyWXpKa1l6azNNRFV6TmpBNE9DczFZemc0Tm1WaVlUSmtPRFZrWVRSaE5tSTFZV1l5Tm1ZMk5qVmlNV1ptTXlJc0ltRjFkR2h2Y25NaU9sc2laR1YyUUdWNFlXMXdiR1V1WTI5dElsMHNJblJwYldVaU9qRTNPVGsxTURBM01EUjkiLCJzaWduYXR1cmVzIjpbeyJrZXlpZCI6IjgzMjRkODVhNTgwOWFhOGYiLCJzaWciOiJ5UW03SjlGcG9UNjk4ZEJPMU1kWGpOalhlb25GdFU0b1VnSDhkbmVLc2NQOUVBWGFIdC84YVR2OWpPMGd4TXJyWGFOV2J1aytCU2oxRHBJeDVkU2ZDUT09In1dfQ
  creationTimestamp: "2027-01-09T13:18:24Z"
  labels:
    app: db
    controller.kubernetes.io/hash: d68d8bfc
  name: db-d68d8bfc
  namespace: prod
  ownerReferences:
  - apiVersion: apps/v1
    blockOwnerDeletion: true
    controller: true
    kind: StatefulSet
    name: db
    uid: 148902a6-47e5-43c5-871d-e4854faa7679
  resourceVersion: "435"
  uid: 7ce3a16a-51f7-4c00-9f9e-6b3a8bce02ea
revision: 1
---
apiVersion: apps/v1
data:
  spec:
    template:
      $patch: replace
      metadata:
        annotations:
          countersign.dev/approved-keys: app countersign.dev/content countersign.dev/release
            countersign.dev/statefulset
        labels:
          app: db
          countersign.dev/content: adaa4ceaf4da5c093232b885e816943b
          countersign.dev/release: shop
          countersign.dev/statefulset: db
      spec:
        containers:
        - env:
          - name: SETTING
            value: a
          image: countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
          imagePullPolicy: IfNotPresent
          name: db
          resources: {}
          terminationMessagePath: /dev/termination-log
          terminationMessagePolicy: File
          volumeMounts:
          - mountPath: /data
            name: data
        dnsPolicy: ClusterFirst
        restartPolicy: Always
        schedulerName: default-scheduler
        securityContext: {}
        terminationGracePeriodSeconds: 30
kind: ControllerRevision
metadata:
  creationTimestamp: "2027-01-09T13:18:27Z"
  labels:
    app: db
    countersign.dev/content: adaa4ceaf4da5c093232b885e816943b
    countersign.dev/release: shop
    countersign.dev/statefulset: db
  name: db.countersign-pods-670352401c2be64f6b318610
  namespace: prod
  ownerReferences:
  - apiVersion: apps/v1
    controller: true
    kind: StatefulSet
    name: db
    uid: 148902a6-47e5-43c5-871d-e4854faa7679
  resourceVersion: "534"
  uid: c3239616-6488-40eb-960c-c89095e82425
revision: 0
---
apiVersion: apps/v1
data:
  cluster: 596ca303-120b-43b2-9267-01338a09d4f7
  images:
  - countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
  kind: countersign.dev/revision/v2
  name: shop
  namespace: prod
  number: "2"
  services:
  - name: shop
    ports:
    - name: http
      port: 80
      protocol: TCP
      targetPort: 8080
    workload: shop
  - name: db
    ports:
    - port: 5432
      protocol: TCP
      targetPort: 5432
    workload: db
  - name: db-first
    ports:
    - port: 5432
      protocol: TCP
      targetPort: 5432
    workload: db
  sources:
  - hash: sha256:79e59fe7044ce329e787ba36e916df375c6d7a8f256f9af01f290cc68bd303b6+7aebcadb51de87f94b5528a4dc82cb91
    kind: Deployment
    name: shop
  - hash: sha256:1d8853efae4958628ffa5ee764d9f6aa9898df8b2b162b860f0d63b152044135+0ec236c2f25170038f3180b785ec7608
    kind: StatefulSet
    name: db
  spec:
    observationSeconds: 1
    progressDeadlineSeconds: 600
    readinessGraceSeconds: 15
    scaleDownDelaySeconds: 3600
    services:
    - name: shop
    - name: db
    - name: db-first
  specHash: ccdd0fcce6dda713330265f72d9dd24f
  uid: dfa8dba2-fd4b-40e4-bbbd-6b9890c42537
  workloads:
  - kind: Deployment
    name: shop
    releaseStrategy: BlueGreen
    source: shop
    strategy:
      rollingUpdate:
        maxSurge: 25%
        maxUnavailable: 25%
      type: RollingUpdate
    template:
      metadata:
        labels:
          app: shop
      spec:
        containers:
        - image: countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
          imagePullPolicy: IfNotPresent
          name: app
          ports:
          - containerPort: 8080
            name: http
            protocol: TCP
          readinessProbe:
            failureThreshold: 3
            periodSeconds: 10
            successThreshold: 1
            tcpSocket:
              port: http
            timeoutSeconds: 1
          resources: {}
          terminationMessagePath: /dev/termination-log
          terminationMessagePolicy: File
        dnsPolicy: ClusterFirst
        restartPolicy: Always
        schedulerName: default-scheduler
        securityContext: {}
        terminationGracePeriodSeconds: 30
  - kind: StatefulSet
    layout:
      persistentVolumeClaimRetentionPolicy:
        whenDeleted: Retain
        whenScaled: Retain
      selector:
        matchLabels:
          app: db
      serviceName: db
      volumeClaimTemplates:
      - metadata:
          name: data
        spec:
          accessModes:
          - ReadWriteOnce
          resources:
            requests:
              storage: 1Gi
          volumeMode: Filesystem
        status: {}
    name: db
    releaseStrategy: InPlace
    source: db
    template:
      metadata:
        labels:
          app: db
      spec:
        containers:
        - env:
          - name: SETTING
            value: b
          image: countersign.local/demoapp:v1
          imagePullPolicy: IfNotPresent
          name: db
          resources: {}
          terminationMessagePath: /dev/termination-log
          terminationMessagePolicy: File
          volumeMounts:
          - mountPath: /data
            name: data
        dnsPolicy: ClusterFirst
        restartPolicy: Always
        schedulerName: default-scheduler
        securityContext: {}
        terminationGracePeriodSeconds: 30
kind: ControllerRevision
metadata:
  creationTimestamp: "2027-01-09T13:18:36Z"
  labels:
    countersign.dev/release: shop
    countersign.dev/revision: bcdf2c28df44f61c862195ac9324c8f4
  name: shop.countersign-revision-000226c197ef154dfd9ef43b2dc7e7b8
  namespace: prod
  ownerReferences:
  - apiVersion: countersign.dev/v1alpha2
    controller: true
    kind: Release
    name: shop
    uid: dfa8dba2-fd4b-40e4-bbbd-6b9890c42537
  - apiVersion: v1
    kind: Namespace
    name: prod
    uid: 84bee6df-e356-48a8-8998-d0db18716d29
  resourceVersion: "627"
  uid: d53d79db-2e36-4af0-9b0f-fd56fae114de
revision: 2
---
apiVersion: apps/v1
data:
  cluster: 596ca303-120b-43b2-9267-01338a09d4f7
  images:
  - countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
  kind: countersign.dev/revision/v2
  name: shop
  namespace: prod
  number: "1"
  services:
  - name: shop
    ports:
    - name: http
      port: 80
      protocol: TCP
      targetPort: 8080
    workload: shop
  - name: db
    ports:
    - port: 5432
      protocol: TCP
      targetPort: 5432
    workload: db
  - name: db-first
    ports:
    - port: 5432
      protocol: TCP
      targetPort: 5432
    workload: db
  sources:
  - hash: sha256:79e59fe7044ce329e787ba36e916df375c6d7a8f256f9af01f290cc68bd303b6+7aebcadb51de87f94b5528a4dc82cb91
    kind: Deployment
    name: shop
  - hash: sha256:e4b7f7be7cfe891ed9d80e93b65d573ca6b063e277b7415fe26c2dc970536088+5c886eba2d85da4a6b5af26f665b1ff3
    kind: StatefulSet
    name: db
  spec:
    observationSeconds: 1
    progressDeadlineSeconds: 600
    readinessGraceSeconds: 15
    scaleDownDelaySeconds: 3600
    services:
    - name: shop
    - name: db
    - name: db-first
  specHash: ccdd0fcce6dda713330265f72d9dd24f
  uid: dfa8dba2-fd4b-40e4-bbbd-6b9890c42537
  workloads:
  - kind: Deployment
    name: shop
    releaseStrategy: BlueGreen
    source: shop
    strategy:
      rollingUpdate:
        maxSurge: 25%
        maxUnavailable: 25%
      type: RollingUpdate
    template:
      metadata:
        labels:
          app: shop
      spec:
        containers:
        - image: countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
          imagePullPolicy: IfNotPresent
          name: app
          ports:
          - containerPort: 8080
            name: http
            protocol: TCP
          readinessProbe:
            failureThreshold: 3
            periodSeconds: 10
            successThreshold: 1
            tcpSocket:
              port: http
            timeoutSeconds: 1
          resources: {}
          terminationMessagePath: /dev/termination-log
          terminationMessagePolicy: File
        dnsPolicy: ClusterFirst
        restartPolicy: Always
        schedulerName: default-scheduler
        securityContext: {}
        terminationGracePeriodSeconds: 30
  - kind: StatefulSet
    layout:
      persistentVolumeClaimRetentionPolicy:
        whenDeleted: Retain
        whenScaled: Retain
      selector:
        matchLabels:
          app: db
      serviceName: db
      volumeClaimTemplates:
      - metadata:
          name: data
        spec:
          accessModes:
          - ReadWriteOnce
          resources:
            requests:
              storage: 1Gi
          volumeMode: Filesystem
        status: {}
    name: db
    releaseStrategy: InPlace
    source: db
    template:
      metadata:
        labels:
          app: db
      spec:
        containers:
        - env:
          - name: SETTING
            value: a
          image: countersign.local/demoapp:v1
          imagePullPolicy: IfNotPresent
          name: db
          resources: {}
          terminationMessagePath: /dev/termination-log
          terminationMessagePolicy: File
          volumeMounts:
          - mountPath: /data
            name: data
        dnsPolicy: ClusterFirst
        restartPolicy: Always
        schedulerName: default-scheduler
        securityContext: {}
        terminationGracePeriodSeconds: 30
kind: ControllerRevision
metadata:
  creationTimestamp: "2027-01-09T13:18:26Z"
  labels:
    countersign.dev/release: shop
    countersign.dev/revision: d626ae8824a109bf0a323c435b96d9b5
  name: shop.countersign-revision-f08b3c9b464c71514009a4e44de2dad2
  namespace: prod
  ownerReferences:
  - apiVersion: countersign.dev/v1alpha2
    controller: true
    kind: Release
    name: shop
    uid: dfa8dba2-fd4b-40e4-bbbd-6b9890c42537
  - apiVersion: v1
    kind: Namespace
    name: prod
    uid: 84bee6df-e356-48a8-8998-d0db18716d29
  resourceVersion: "507"
  uid: a0dbc42e-04cf-4fff-8266-a6972b5fb464
revision: 1
---
apiVersion: apps/v1
kind: Deployment
metadata:
  annotations:
    changes.countersign.dev/deployments: v1 dev@example.com 0 eyJwYXlsb2FkVHlwZSI6ImFwcGxpY2F0aW9uL3ZuZC5jb3VudGVyc2lnbi5jaGFuZ2UudjEranNvbiIsInBheWxvYWQiOiJleUpqYkhWemRHVnlJam9pTlRrMlkyRXpNRE10TVRJd1lpMDBNMkl5TFRreU5qY3RNREV6TXpoaE1EbGtOR1kzTURNMVl6bGxOR0V0WW1VM01pMDBOV1l4TFRsbFlUZ3RNVGd4WVRNNVl6RXdPVGd5SWl3aWJtRnRaWE53WVdObElqb2ljSEp2WkNJc0ltdHBibVFpT2lKRVpYQnNiM2x0Wlc1MElpd2libUZ0WlNJNkluTm9iM0FpTENKMWMyVnlJam9pWkdWMlFHVjRZVzF3YkdVdVkyOXRJaXdpZEc5dmJDSTZkSEoxWlN3aWMyRnNkQ0k2SWpkRlVFVldTMUF6VEZWYU4xVlBVeklpTENKaFpuUmxjaUk2SW00MlJsaEJkazVJWmxGU0xVMVJSRW9pZlE9PSIsInNpZ25hdHVyZXMiOlt7ImtleWlkIjoiODMyNGQ4NWE1ODA5YWE4ZiIsInNpZyI6ImZOdXdRVy9WUkpOZkQ4TWt4akpZZlFVKzlqQndsWCtOa2JQRmhsdVJPN0g5TWlDUGJTSGw0T2loR0tvS0N3aHZqeUc0U1pmYzlaUjVadWt0dXozYUFBPT0ifV19
    countersign.dev/pods: '{"generation":1,"total":1,"ready":1,"available":1}'
    receipts.countersign.dev/config-authors: v1 dev@example.com eyJwYXlsb2FkVHlwZSI6ImFwcGxpY2F0aW9uL3ZuZC5jb3VudGVyc2lnbi5jb25maWctYXV0aG9ycy52MStqc29uIiwicGF5bG9hZCI6ImV5SmpiSFZ6ZEdWeUlqb2lOVGsyWTJFek1ETXRNVEl3WWkwME0ySXlMVGt5TmpjdE1ERXpNemhoTURsa05HWTNNRE0xWXpsbE5HRXRZbVUzTWkwME5XWXhMVGxsWVRndE1UZ3hZVE01WXpFd09UZ3lJaXdpYm1GdFpYTndZV05sSWpvaWNISnZaQ0lzSW10cGJtUWlPaUpFWlhCc2IzbHRaVzUwSWl3aWJtRnRaU0k2SW5Ob2IzQWlMQ0pvWVhOb0lqb2ljMmhoTWpVMk9qYzVaVFU1Wm1VM01EUTBZMlV6TWpsbE56ZzNZbUV6Tm1VNU1UWmtaak0zTldNMlpEZGhPR1l5TlRabU9XRm1NREZtTWprd1kyTTJPR0prTXpBellqWXJOMkZsWW1OaFpHSTFNV1JsT0RkbU9UUmlOVFV5T0dFMFpHTTRNbU5pT1RFaUxDSmhkWFJvYjNKeklqcGJJbVJsZGtCbGVHRnRjR3hsTG1OdmJTSmRMQ0owYVcxbElqb3hOems1TlRBd056QTFmUT09Iiwic2lnbmF0dXJlcyI6W3sia2V5aWQiOiI4MzI0ZDg1YTU4MDlhYThmIiwic2lnIjoiZjMxSnJmSGdGcUgxbTE3MHZ2SHZVT1lEempwdDk4SElHaE9rd0QrRVFhank3S1JZZnJqVUdsNEt1N0t3U2N1MEpJTDNNZS9JbmxsaG1GbDgwKzU2QkE9PSJ9XX0
  creationTimestamp: "2027-01-09T13:18:25Z"
  generation: 1
  labels:
    countersign.dev/template-of: shop
  name: shop
  namespace: prod
  resourceVersion: "540"
  uid: 98093093-2f52-4f2a-a450-d84788c537fc
spec:
  paused: true
  progressDeadlineSeconds: 600
  replicas: 1
  revisionHistoryLimit: 10
  selector:
    matchLabels:
      app: shop
  strategy:
    rollingUpdate:
      maxSurge: 25%
      maxUnavailable: 25%
    type: RollingUpdate
  template:
    metadata:
      labels:
        app: shop
    spec:
      containers:
      - image: countersign.local/demoapp:v1
        imagePullPolicy: IfNotPresent
        name: app
        ports:
        - containerPort: 8080
          name: http
          protocol: TCP
        readinessProbe:
          failureThreshold: 3
          periodSeconds: 10
          successThreshold: 1
          tcpSocket:
            port: http
          timeoutSeconds: 1
        resources: {}
        terminationMessagePath: /dev/termination-log
        terminationMessagePolicy: File
      dnsPolicy: ClusterFirst
      restartPolicy: Always
      schedulerName: default-scheduler
      securityContext: {}
      terminationGracePeriodSeconds: 30
status:
  availableReplicas: 1
  conditions:
  - lastTransitionTime: "2027-01-09T13:18:27Z"
    lastUpdateTime: "2027-01-09T13:18:27Z"
    message: The status shows the Pods that serve for Release shop. A newer template
      can wait for approval.
    reason: MinimumReplicasAvailable
    status: "True"
    type: Available
  - lastTransitionTime: "2027-01-09T13:18:25Z"
    lastUpdateTime: "2027-01-09T13:18:25Z"
    message: The status shows the Pods that serve for Release shop. A newer template
      can wait for approval.
    reason: NewReplicaSetAvailable
    status: "True"
    type: Progressing
  observedGeneration: 1
  readyReplicas: 1
  replicas: 1
  updatedReplicas: 1
---
apiVersion: apps/v1
kind: Deployment
metadata:
  annotations:
    deployment.kubernetes.io/revision: "1"
  creationTimestamp: "2027-01-09T13:18:25Z"
  generation: 1
  labels:
    countersign.dev/color: blue
    countersign.dev/release: shop
    countersign.dev/workload: shop
  name: shop-blue
  namespace: prod
  ownerReferences:
  - apiVersion: countersign.dev/v1alpha2
    controller: true
    kind: Release
    name: shop
    uid: dfa8dba2-fd4b-40e4-bbbd-6b9890c42537
  - apiVersion: v1
    kind: Namespace
    name: prod
    uid: 84bee6df-e356-48a8-8998-d0db18716d29
  resourceVersion: "500"
  uid: dd91c986-f8dc-425e-8e13-3ba0f27e5b67
spec:
  progressDeadlineSeconds: 600
  replicas: 1
  revisionHistoryLimit: 0
  selector:
    matchLabels:
      countersign.dev/color: blue
      countersign.dev/release: shop
      countersign.dev/workload: shop
  strategy:
    rollingUpdate:
      maxSurge: 100%
      maxUnavailable: 100%
    type: RollingUpdate
  template:
    metadata:
      annotations:
        countersign.dev/approved-keys: app countersign.dev/color countersign.dev/environment
          countersign.dev/origin countersign.dev/release countersign.dev/revision
          countersign.dev/routable countersign.dev/workload countersign.dev/written
        countersign.dev/origin: b2d1447769a22c1de0acccfb1b9201f0
        countersign.dev/written: "1799500705898049"
      labels:
        app: shop
        countersign.dev/color: blue
        countersign.dev/environment: shop-blue
        countersign.dev/release: shop
        countersign.dev/revision: d626ae8824a109bf0a323c435b96d9b5
        countersign.dev/routable: "true"
        countersign.dev/workload: shop
    spec:
      containers:
      - image: countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
        imagePullPolicy: IfNotPresent
        name: app
        ports:
        - containerPort: 8080
          name: http
          protocol: TCP
        readinessProbe:
          failureThreshold: 3
          periodSeconds: 10
          successThreshold: 1
          tcpSocket:
            port: http
          timeoutSeconds: 1
        resources: {}
        terminationMessagePath: /dev/termination-log
        terminationMessagePolicy: File
      dnsPolicy: ClusterFirst
      restartPolicy: Always
      schedulerName: default-scheduler
      securityContext: {}
      terminationGracePeriodSeconds: 30
status:
  availableReplicas: 1
  conditions:
  - lastTransitionTime: "2027-01-09T13:18:26Z"
    lastUpdateTime: "2027-01-09T13:18:26Z"
    message: Deployment has minimum availability.
    reason: MinimumReplicasAvailable
    status: "True"
    type: Available
  - lastTransitionTime: "2027-01-09T13:18:25Z"
    lastUpdateTime: "2027-01-09T13:18:26Z"
    message: ReplicaSet "shop-blue-65fcb8d767" has successfully progressed.
    reason: NewReplicaSetAvailable
    status: "True"
    type: Progressing
  observedGeneration: 1
  readyReplicas: 1
  replicas: 1
  updatedReplicas: 1
---
apiVersion: apps/v1
kind: Deployment
metadata:
  annotations:
    deployment.kubernetes.io/revision: "1"
  creationTimestamp: "2027-01-09T13:18:36Z"
  generation: 1
  labels:
    countersign.dev/color: green
    countersign.dev/release: shop
    countersign.dev/workload: shop
  name: shop-green
  namespace: prod
  ownerReferences:
  - apiVersion: countersign.dev/v1alpha2
    controller: true
    kind: Release
    name: shop
    uid: dfa8dba2-fd4b-40e4-bbbd-6b9890c42537
  - apiVersion: v1
    kind: Namespace
    name: prod
    uid: 84bee6df-e356-48a8-8998-d0db18716d29
  resourceVersion: "640"
  uid: 8328e4d7-188f-491b-a908-688bada4bcc9
spec:
  progressDeadlineSeconds: 600
  replicas: 1
  revisionHistoryLimit: 0
  selector:
    matchLabels:
      countersign.dev/color: green
      countersign.dev/release: shop
      countersign.dev/workload: shop
  strategy:
    rollingUpdate:
      maxSurge: 100%
      maxUnavailable: 100%
    type: RollingUpdate
  template:
    metadata:
      annotations:
        countersign.dev/approved-keys: app countersign.dev/color countersign.dev/environment
          countersign.dev/origin countersign.dev/release countersign.dev/revision
          countersign.dev/routable countersign.dev/workload countersign.dev/written
        countersign.dev/origin: b2d1447769a22c1de0acccfb1b9201f0
        countersign.dev/written: "1799500716036212"
      labels:
        app: shop
        countersign.dev/color: green
        countersign.dev/environment: shop-green
        countersign.dev/release: shop
        countersign.dev/revision: bcdf2c28df44f61c862195ac9324c8f4
        countersign.dev/routable: "true"
        countersign.dev/workload: shop
    spec:
      containers:
      - image: countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
        imagePullPolicy: IfNotPresent
        name: app
        ports:
        - containerPort: 8080
          name: http
          protocol: TCP
        readinessProbe:
          failureThreshold: 3
          periodSeconds: 10
          successThreshold: 1
          tcpSocket:
            port: http
          timeoutSeconds: 1
        resources: {}
        terminationMessagePath: /dev/termination-log
        terminationMessagePolicy: File
      dnsPolicy: ClusterFirst
      restartPolicy: Always
      schedulerName: default-scheduler
      securityContext: {}
      terminationGracePeriodSeconds: 30
status:
  availableReplicas: 1
  conditions:
  - lastTransitionTime: "2027-01-09T13:18:36Z"
    lastUpdateTime: "2027-01-09T13:18:36Z"
    message: Deployment has minimum availability.
    reason: MinimumReplicasAvailable
    status: "True"
    type: Available
  - lastTransitionTime: "2027-01-09T13:18:36Z"
    lastUpdateTime: "2027-01-09T13:18:36Z"
    message: ReplicaSet "shop-green-764865b9cc" has successfully progressed.
    reason: NewReplicaSetAvailable
    status: "True"
    type: Progressing
  observedGeneration: 1
  readyReplicas: 1
  replicas: 1
  updatedReplicas: 1
---
apiVersion: apps/v1
kind: ReplicaSet
metadata:
  annotations:
    deployment.kubernetes.io/desired-replicas: "1"
    deployment.kubernetes.io/max-replicas: "2"
    deployment.kubernetes.io/revision: "1"
  creationTimestamp: "2027-01-09T13:18:25Z"
  generation: 1
  labels:
    app: shop
    countersign.dev/color: blue
    countersign.dev/environment: shop-blue
    countersign.dev/release: shop
    countersign.dev/revision: d626ae8824a109bf0a323c435b96d9b5
    countersign.dev/routable: "true"
    countersign.dev/workload: shop
    pod-template-hash: 65fcb8d767
  name: shop-blue-65fcb8d767
  namespace: prod
  ownerReferences:
  - apiVersion: apps/v1
    blockOwnerDeletion: true
    controller: true
    kind: Deployment
    name: shop-blue
    uid: dd91c986-f8dc-425e-8e13-3ba0f27e5b67
  resourceVersion: "498"
  uid: 24c5df6b-7bd7-4c9e-9474-9ee7544d2c46
spec:
  replicas: 1
  selector:
    matchLabels:
      countersign.dev/color: blue
      countersign.dev/release: shop
      countersign.dev/workload: shop
      pod-template-hash: 65fcb8d767
  template:
    metadata:
      annotations:
        countersign.dev/approved-keys: app countersign.dev/color countersign.dev/environment
          countersign.dev/origin countersign.dev/release countersign.dev/revision
          countersign.dev/routable countersign.dev/workload countersign.dev/written
        countersign.dev/origin: b2d1447769a22c1de0acccfb1b9201f0
        countersign.dev/written: "1799500705898049"
      labels:
        app: shop
        countersign.dev/color: blue
        countersign.dev/environment: shop-blue
        countersign.dev/release: shop
        countersign.dev/revision: d626ae8824a109bf0a323c435b96d9b5
        countersign.dev/routable: "true"
        countersign.dev/workload: shop
        pod-template-hash: 65fcb8d767
    spec:
      containers:
      - image: countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
        imagePullPolicy: IfNotPresent
        name: app
        ports:
        - containerPort: 8080
          name: http
          protocol: TCP
        readinessProbe:
          failureThreshold: 3
          periodSeconds: 10
          successThreshold: 1
          tcpSocket:
            port: http
          timeoutSeconds: 1
        resources: {}
        terminationMessagePath: /dev/termination-log
        terminationMessagePolicy: File
      dnsPolicy: ClusterFirst
      restartPolicy: Always
      schedulerName: default-scheduler
      securityContext: {}
      terminationGracePeriodSeconds: 30
status:
  availableReplicas: 1
  fullyLabeledReplicas: 1
  observedGeneration: 1
  readyReplicas: 1
  replicas: 1
---
apiVersion: apps/v1
kind: ReplicaSet
metadata:
  annotations:
    deployment.kubernetes.io/desired-replicas: "1"
    deployment.kubernetes.io/max-replicas: "2"
    deployment.kubernetes.io/revision: "1"
  creationTimestamp: "2027-01-09T13:18:36Z"
  generation: 1
  labels:
    app: shop
    countersign.dev/color: green
    countersign.dev/environment: shop-green
    countersign.dev/release: shop
    countersign.dev/revision: bcdf2c28df44f61c862195ac9324c8f4
    countersign.dev/routable: "true"
    countersign.dev/workload: shop
    pod-template-hash: 764865b9cc
  name: shop-green-764865b9cc
  namespace: prod
  ownerReferences:
  - apiVersion: apps/v1
    blockOwnerDeletion: true
    controller: true
    kind: Deployment
    name: shop-green
    uid: 8328e4d7-188f-491b-a908-688bada4bcc9
  resourceVersion: "639"
  uid: 80adfbb4-1304-482d-88ee-442d5bd5a800
spec:
  replicas: 1
  selector:
    matchLabels:
      countersign.dev/color: green
      countersign.dev/release: shop
      countersign.dev/workload: shop
      pod-template-hash: 764865b9cc
  template:
    metadata:
      annotations:
        countersign.dev/approved-keys: app countersign.dev/color countersign.dev/environment
          countersign.dev/origin countersign.dev/release countersign.dev/revision
          countersign.dev/routable countersign.dev/workload countersign.dev/written
        countersign.dev/origin: b2d1447769a22c1de0acccfb1b9201f0
        countersign.dev/written: "1799500716036212"
      labels:
        app: shop
        countersign.dev/color: green
        countersign.dev/environment: shop-green
        countersign.dev/release: shop
        countersign.dev/revision: bcdf2c28df44f61c862195ac9324c8f4
        countersign.dev/routable: "true"
        countersign.dev/workload: shop
        pod-template-hash: 764865b9cc
    spec:
      containers:
      - image: countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
        imagePullPolicy: IfNotPresent
        name: app
        ports:
        - containerPort: 8080
          name: http
          protocol: TCP
        readinessProbe:
          failureThreshold: 3
          periodSeconds: 10
          successThreshold: 1
          tcpSocket:
            port: http
          timeoutSeconds: 1
        resources: {}
        terminationMessagePath: /dev/termination-log
        terminationMessagePolicy: File
      dnsPolicy: ClusterFirst
      restartPolicy: Always
      schedulerName: default-scheduler
      securityContext: {}
      terminationGracePeriodSeconds: 30
status:
  availableReplicas: 1
  fullyLabeledReplicas: 1
  observedGeneration: 1
  readyReplicas: 1
  replicas: 1
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  annotations:
    changes.countersign.dev/statefulsets: v1 dev@example.com 0 eyJwYXlsb2FkVHlwZSI6ImFwcGxpY2F0aW9uL3ZuZC5jb3VudGVyc2lnbi5jaGFuZ2UudjEranNvbiIsInBheWxvYWQiOiJleUpqYkhWemRHVnlJam9pTlRrMlkyRXpNRE10TVRJd1lpMDBNMkl5TFRreU5qY3RNREV6TXpoaE1EbGtOR1kzTURNMVl6bGxOR0V0WW1VM01pMDBOV1l4TFRsbFlUZ3RNVGd4WVRNNVl6RXdPVGd5SWl3aWJtRnRaWE53WVdObElqb2ljSEp2WkNJc0ltdHBibVFpT2lKVGRHRjBaV1oxYkZObGRDSXNJbTVoYldVaU9pSmtZaUlzSW5WelpYSWlPaUprWlhaQVpYaGhiWEJzWlM1amIyMGlMQ0owYjI5c0lqcDBjblZsTENKellXeDBJam9pU2tKUFRsRkdWVE5JVnpNeVMxazJTU0lzSW1GbWRHVnlJam9pVlVzNWFERmxZa2wxVG1jelVIZHRPQ0o5Iiwic2lnbmF0dXJlcyI6W3sia2V5aWQiOiI4MzI0ZDg1YTU4MDlhYThmIiwic2lnIjoiZ2xxOCtOa2JETG5SRFRtbWRZakxnRWR6alZ4Z00vYUZ1eFpUOW9PSTFSUUJVZjY1bGJnSFEyYWRaWS9Ma1VnVTNLSms2S1NUZmxoNEZDdTRLNUUwRHc9PSJ9XX0
    countersign.dev/content-hash: b5a9aef2fbe343c594504205522ee72e
    countersign.dev/digest: sha256:f08b3c9b464c71514009a4e44de2dad2a2a50bf36ecf2d4252fd8a1d0fab8269
    countersign.dev/epoch: "1"
    countersign.dev/pods: '{"generation":3,"own":true,"rollout":"InProgress","message":"Users
      get v1 (revision 1), and this template has not run. It starts after the approval.
      Details: kubectl describe release shop -n prod"}'
    countersign.dev/written: "1799500707155219"
    receipts.countersign.dev/config-authors: v1 dev@example.com eyJwYXlsb2FkVHlwZSI6ImFwcGxpY2F0aW9uL3ZuZC5jb3VudGVyc2lnbi5jb25maWctYXV0aG9ycy52MStqc29uIiwicGF5bG9hZCI6ImV5SmpiSFZ6ZEdWeUlqb2lOVGsyWTJFek1ETXRNVEl3WWkwME0ySXlMVGt5TmpjdE1ERXpNemhoTURsa05HWTNNRE0xWXpsbE5HRXRZbVUzTWkwME5XWXhMVGxsWVRndE1UZ3hZVE01WXpFd09UZ3lJaXdpYm1GdFpYTndZV05sSWpvaWNISnZaQ0lzSW10cGJtUWlPaUpUZEdGMFpXWjFiRk5sZENJc0ltNWhiV1VpT2lKa1lpSXNJbmRoY3lJNkluTm9ZVEkxTmpwbE5HSTNaamRpWlRkalptVTRPVEZsWkRsa09EQmxPVE5pTmpWa05UY3pZMkUyWWpBMk0yVXlOemRpTnpReE5XWmxNalpqTW1Sak9UY3dOVE0yTURnNEt6VmpPRGcyWldKaE1tUTROV1JoTkdFMllqVmhaakkyWmpZMk5XSXhabVl6SWl3aWFHRnphQ0k2SW5Ob1lUSTFOam94WkRnNE5UTmxabUZsTkRrMU9EWXlPR1ptWVRWbFpUYzJOR1E1WmpaaFlUazRPVGhrWmpoaU1tSXhOakppT0RZd1pqQmtOak5pTVRVeU1EUTBNVE0xS3pCbFl6SXpObU15WmpJMU1UY3dNRE00WmpNeE9EQmlOemcxWldNM05qQTRJaXdpWVhWMGFHOXljeUk2V3lKa1pYWkFaWGhoYlhCc1pTNWpiMjBpWFN3aWRHbHRaU0k2TVRjNU9UVXdNRGN3T1gwPSIsInNpZ25hdHVyZXMiOlt7ImtleWlkIjoiODMyNGQ4NWE1ODA5YWE4ZiIsInNpZyI6InUvaEhHUC9kL3lzUlFuWmthZnYwMTh0cWJZRDB2MllBV3FLTnFLZTg5Q29uRFVnVzdZNGNoNUlBdDZ4SkRoaGZmcU8vMDY2Ni93MDlXYkRRb09wVkFnPT0ifV19,v1
      dev@example.com eyJwYXlsb2FkVHlwZSI6ImFwcGxpY2F0aW9uL3ZuZC5jb3VudGVyc2lnbi5jb25maWctYXV0aG9ycy52MStqc29uIiwicGF5bG9hZCI6ImV5SmpiSFZ6ZEdWeUlqb2lOVGsyWTJFek1ETXRNVEl3WWkwME0ySXlMVGt5TmpjdE1ERXpNemhoTURsa05HWTNNRE0xWXpsbE5HRXRZbVUzTWkwME5XWXhMVGxsWVRndE1UZ3hZVE01WXpFd09UZ3lJaXdpYm1GdFpYTndZV05sSWpvaWNISnZaQ0lzSW10cGJtUWlPaUpUZEdGMFpXWjFiRk5sZENJc0ltNWhiV1VpT2lKa1lpSXNJbWhoYzJnaU9pSnphR0V5TlRZNlpUUmlOMlkzWW1VM1kyWmxPRGt4WldRNVpEZ3daVGt6WWpZMVpEVTNNMk5oTm1Jd05qTmxNamMzWWpjME1UVm1aVEkyWXpKa1l6azNNRFV6TmpBNE9DczFZemc0Tm1WaVlUSmtPRFZrWVRSaE5tSTFZV1l5Tm1ZMk5qVmlNV1ptTXlJc0ltRjFkR2h2Y25NaU9sc2laR1YyUUdWNFlXMXdiR1V1WTI5dElsMHNJblJwYldVaU9qRTNPVGsxTURBM01EUjkiLCJzaWduYXR1cmVzIjpbeyJrZXlpZCI6IjgzMjRkODVhNTgwOWFhOGYiLCJzaWciOiJ5UW03SjlGcG9UNjk4ZEJPMU1kWGpOalhlb25GdFU0b1VnSDhkbmVLc2NQOUVBWGFIdC84YVR2OWpPMGd4TXJyWGFOV2J1aytCU2oxRHBJeDVkU2ZDUT09In1dfQ
  creationTimestamp: "2027-01-09T13:18:24Z"
  generation: 3
  labels:
    countersign.dev/template-of: shop
  name: db
  namespace: prod
  resourceVersion: "649"
  uid: 148902a6-47e5-43c5-871d-e4854faa7679
spec:
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  podManagementPolicy: OrderedReady
  replicas: 2
  revisionHistoryLimit: 10
  selector:
    matchLabels:
      app: db
  serviceName: db
  template:
    metadata:
      labels:
        app: db
    spec:
      containers:
      - env:
        - name: SETTING
          value: b
        image: countersign.local/demoapp:v1
        imagePullPolicy: IfNotPresent
        name: db
        resources: {}
        terminationMessagePath: /dev/termination-log
        terminationMessagePolicy: File
        volumeMounts:
        - mountPath: /data
          name: data
      dnsPolicy: ClusterFirst
      restartPolicy: Always
      schedulerName: default-scheduler
      securityContext: {}
      terminationGracePeriodSeconds: 30
  updateStrategy:
    rollingUpdate:
      partition: 1073741824
    type: RollingUpdate
  volumeClaimTemplates:
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata:
      name: data
    spec:
      accessModes:
      - ReadWriteOnce
      resources:
        requests:
          storage: 1Gi
      volumeMode: Filesystem
    status:
      phase: Pending
status:
  availableReplicas: 2
  collisionCount: 0
  currentReplicas: 2
  currentRevision: db.countersign-pods-670352401c2be64f6b318610
  readyReplicas: 2
  replicas: 2
  updateRevision: db-78cb6b7846
---
apiVersion: v1
kind: Pod
metadata:
  annotations:
    countersign.dev/approved-keys: app countersign.dev/content countersign.dev/release
      countersign.dev/statefulset
  creationTimestamp: "2027-01-09T13:18:28Z"
  generateName: db-
  generation: 1
  labels:
    app: db
    apps.kubernetes.io/pod-index: "0"
    controller-revision-hash: db.countersign-pods-670352401c2be64f6b318610
    countersign.dev/content: adaa4ceaf4da5c093232b885e816943b
    countersign.dev/release: shop
    countersign.dev/statefulset: db
    statefulset.kubernetes.io/pod-name: db-0
  name: db-0
  namespace: prod
  ownerReferences:
  - apiVersion: apps/v1
    blockOwnerDeletion: true
    controller: true
    kind: StatefulSet
    name: db
    uid: 148902a6-47e5-43c5-871d-e4854faa7679
  resourceVersion: "579"
  uid: 7dac062f-742a-4e1e-b5b3-b6bd81b1a01d
spec:
  containers:
  - env:
    - name: SETTING
      value: a
    image: countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
    imagePullPolicy: IfNotPresent
    name: db
    resources: {}
    terminationMessagePath: /dev/termination-log
    terminationMessagePolicy: File
    volumeMounts:
    - mountPath: /data
      name: data
    - mountPath: /var/run/secrets/kubernetes.io/serviceaccount
      name: kube-api-access-2nk45
      readOnly: true
  dnsPolicy: ClusterFirst
  enableServiceLinks: true
  hostname: db-0
  nodeName: fake-1
  preemptionPolicy: PreemptLowerPriority
  priority: 0
  restartPolicy: Always
  schedulerName: default-scheduler
  securityContext: {}
  serviceAccount: default
  serviceAccountName: default
  subdomain: db
  terminationGracePeriodSeconds: 30
  tolerations:
  - effect: NoExecute
    key: node.kubernetes.io/not-ready
    operator: Exists
    tolerationSeconds: 300
  - effect: NoExecute
    key: node.kubernetes.io/unreachable
    operator: Exists
    tolerationSeconds: 300
  volumes:
  - name: data
    persistentVolumeClaim:
      claimName: data-db-0
  - name: kube-api-access-2nk45
    projected:
      defaultMode: 420
      sources:
      - serviceAccountToken:
          expirationSeconds: 3607
          path: token
      - configMap:
          items:
          - key: ca.crt
            path: ca.crt
          name: kube-root-ca.crt
      - downwardAPI:
          items:
          - fieldRef:
              apiVersion: v1
              fieldPath: metadata.namespace
            path: namespace
status:
  conditions:
  - lastProbeTime: null
    lastTransitionTime: "2027-01-09T13:18:28Z"
    status: "True"
    type: Initialized
  - lastProbeTime: null
    lastTransitionTime: "2027-01-09T13:18:28Z"
    status: "True"
    type: Ready
  - lastProbeTime: null
    lastTransitionTime: "2027-01-09T13:18:28Z"
    status: "True"
    type: ContainersReady
  - lastProbeTime: null
    lastTransitionTime: "2027-01-09T13:18:28Z"
    status: "True"
    type: PodScheduled
  containerStatuses:
  - image: countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
    imageID: countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
    lastState: {}
    name: db
    ready: true
    restartCount: 0
    started: true
    state:
      running:
        startedAt: "2027-01-09T13:18:28Z"
  phase: Running
  podIP: 10.244.0.2
  podIPs:
  - ip: 10.244.0.2
  qosClass: BestEffort
  startTime: "2027-01-09T13:18:28Z"
---
apiVersion: v1
kind: Pod
metadata:
  annotations:
    countersign.dev/approved-keys: app countersign.dev/content countersign.dev/release
      countersign.dev/statefulset
  creationTimestamp: "2027-01-09T13:18:27Z"
  generateName: db-
  generation: 1
  labels:
    app: db
    apps.kubernetes.io/pod-index: "1"
    controller-revision-hash: db.countersign-pods-670352401c2be64f6b318610
    countersign.dev/content: adaa4ceaf4da5c093232b885e816943b
    countersign.dev/release: shop
    countersign.dev/statefulset: db
    statefulset.kubernetes.io/pod-name: db-1
  name: db-1
  namespace: prod
  ownerReferences:
  - apiVersion: apps/v1
    blockOwnerDeletion: true
    controller: true
    kind: StatefulSet
    name: db
    uid: 148902a6-47e5-43c5-871d-e4854faa7679
  resourceVersion: "553"
  uid: 9de0f0a4-2ca2-4471-bd9a-31c6b3b3ed1e
spec:
  containers:
  - env:
    - name: SETTING
      value: a
    image: countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
    imagePullPolicy: IfNotPresent
    name: db
    resources: {}
    terminationMessagePath: /dev/termination-log
    terminationMessagePolicy: File
    volumeMounts:
    - mountPath: /data
      name: data
    - mountPath: /var/run/secrets/kubernetes.io/serviceaccount
      name: kube-api-access-4zf4c
      readOnly: true
  dnsPolicy: ClusterFirst
  enableServiceLinks: true
  hostname: db-1
  nodeName: fake-0
  preemptionPolicy: PreemptLowerPriority
  priority: 0
  restartPolicy: Always
  schedulerName: default-scheduler
  securityContext: {}
  serviceAccount: default
  serviceAccountName: default
  subdomain: db
  terminationGracePeriodSeconds: 30
  tolerations:
  - effect: NoExecute
    key: node.kubernetes.io/not-ready
    operator: Exists
    tolerationSeconds: 300
  - effect: NoExecute
    key: node.kubernetes.io/unreachable
    operator: Exists
    tolerationSeconds: 300
  volumes:
  - name: data
    persistentVolumeClaim:
      claimName: data-db-1
  - name: kube-api-access-4zf4c
    projected:
      defaultMode: 420
      sources:
      - serviceAccountToken:
          expirationSeconds: 3607
          path: token
      - configMap:
          items:
          - key: ca.crt
            path: ca.crt
          name: kube-root-ca.crt
      - downwardAPI:
          items:
          - fieldRef:
              apiVersion: v1
              fieldPath: metadata.namespace
            path: namespace
status:
  conditions:
  - lastProbeTime: null
    lastTransitionTime: "2027-01-09T13:18:27Z"
    status: "True"
    type: Initialized
  - lastProbeTime: null
    lastTransitionTime: "2027-01-09T13:18:27Z"
    status: "True"
    type: Ready
  - lastProbeTime: null
    lastTransitionTime: "2027-01-09T13:18:27Z"
    status: "True"
    type: ContainersReady
  - lastProbeTime: null
    lastTransitionTime: "2027-01-09T13:18:27Z"
    status: "True"
    type: PodScheduled
  containerStatuses:
  - image: countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
    imageID: countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
    lastState: {}
    name: db
    ready: true
    restartCount: 0
    started: true
    state:
      running:
        startedAt: "2027-01-09T13:18:27Z"
  phase: Running
  podIP: 10.244.0.3
  podIPs:
  - ip: 10.244.0.3
  qosClass: BestEffort
  startTime: "2027-01-09T13:18:27Z"
---
apiVersion: v1
kind: Pod
metadata:
  annotations:
    countersign.dev/approved-keys: app countersign.dev/color countersign.dev/environment
      countersign.dev/origin countersign.dev/release countersign.dev/revision countersign.dev/routable
      countersign.dev/workload countersign.dev/written
    countersign.dev/origin: b2d1447769a22c1de0acccfb1b9201f0
    countersign.dev/written: "1799500705898049"
  creationTimestamp: "2027-01-09T13:18:26Z"
  generateName: shop-blue-65fcb8d767-
  generation: 1
  labels:
    app: shop
    countersign.dev/color: blue
    countersign.dev/environment: shop-blue
    countersign.dev/release: shop
    countersign.dev/revision: d626ae8824a109bf0a323c435b96d9b5
    countersign.dev/routable: "true"
    countersign.dev/workload: shop
    pod-template-hash: 65fcb8d767
  name: shop-blue-65fcb8d767-gj5xj
  namespace: prod
  ownerReferences:
  - apiVersion: apps/v1
    blockOwnerDeletion: true
    controller: true
    kind: ReplicaSet
    name: shop-blue-65fcb8d767
    uid: 24c5df6b-7bd7-4c9e-9474-9ee7544d2c46
  resourceVersion: "495"
  uid: 07df64f3-2a8a-4f15-85fd-42a4daa70dac
spec:
  containers:
  - image: countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
    imagePullPolicy: IfNotPresent
    name: app
    ports:
    - containerPort: 8080
      name: http
      protocol: TCP
    readinessProbe:
      failureThreshold: 3
      periodSeconds: 10
      successThreshold: 1
      tcpSocket:
        port: http
      timeoutSeconds: 1
    resources: {}
    terminationMessagePath: /dev/termination-log
    terminationMessagePolicy: File
    volumeMounts:
    - mountPath: /var/run/secrets/kubernetes.io/serviceaccount
      name: kube-api-access-5dh7f
      readOnly: true
  dnsPolicy: ClusterFirst
  enableServiceLinks: true
  nodeName: fake-1
  preemptionPolicy: PreemptLowerPriority
  priority: 0
  restartPolicy: Always
  schedulerName: default-scheduler
  securityContext: {}
  serviceAccount: default
  serviceAccountName: default
  terminationGracePeriodSeconds: 30
  tolerations:
  - effect: NoExecute
    key: node.kubernetes.io/not-ready
    operator: Exists
    tolerationSeconds: 300
  - effect: NoExecute
    key: node.kubernetes.io/unreachable
    operator: Exists
    tolerationSeconds: 300
  volumes:
  - name: kube-api-access-5dh7f
    projected:
      defaultMode: 420
      sources:
      - serviceAccountToken:
          expirationSeconds: 3607
          path: token
      - configMap:
          items:
          - key: ca.crt
            path: ca.crt
          name: kube-root-ca.crt
      - downwardAPI:
          items:
          - fieldRef:
              apiVersion: v1
              fieldPath: metadata.namespace
            path: namespace
status:
  conditions:
  - lastProbeTime: null
    lastTransitionTime: "2027-01-09T13:18:26Z"
    status: "True"
    type: Initialized
  - lastProbeTime: null
    lastTransitionTime: "2027-01-09T13:18:26Z"
    status: "True"
    type: Ready
  - lastProbeTime: null
    lastTransitionTime: "2027-01-09T13:18:26Z"
    status: "True"
    type: ContainersReady
  - lastProbeTime: null
    lastTransitionTime: "2027-01-09T13:18:26Z"
    status: "True"
    type: PodScheduled
  containerStatuses:
  - image: countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
    imageID: countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
    lastState: {}
    name: app
    ready: true
    restartCount: 0
    started: true
    state:
      running:
        startedAt: "2027-01-09T13:18:26Z"
  phase: Running
  podIP: 10.244.0.4
  podIPs:
  - ip: 10.244.0.4
  qosClass: BestEffort
  startTime: "2027-01-09T13:18:26Z"
---
apiVersion: v1
kind: Pod
metadata:
  annotations:
    countersign.dev/approved-keys: app countersign.dev/color countersign.dev/environment
      countersign.dev/origin countersign.dev/release countersign.dev/revision countersign.dev/routable
      countersign.dev/workload countersign.dev/written
    countersign.dev/origin: b2d1447769a22c1de0acccfb1b9201f0
    countersign.dev/written: "1799500716036212"
  creationTimestamp: "2027-01-09T13:18:36Z"
  generateName: shop-green-764865b9cc-
  generation: 1
  labels:
    app: shop
    countersign.dev/color: green
    countersign.dev/environment: shop-green
    countersign.dev/release: shop
    countersign.dev/revision: bcdf2c28df44f61c862195ac9324c8f4
    countersign.dev/routable: "true"
    countersign.dev/workload: shop
    pod-template-hash: 764865b9cc
  name: shop-green-764865b9cc-rgr5t
  namespace: prod
  ownerReferences:
  - apiVersion: apps/v1
    blockOwnerDeletion: true
    controller: true
    kind: ReplicaSet
    name: shop-green-764865b9cc
    uid: 80adfbb4-1304-482d-88ee-442d5bd5a800
  resourceVersion: "636"
  uid: 087cbc67-b747-47af-9b69-77df4f3997fd
spec:
  containers:
  - image: countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
    imagePullPolicy: IfNotPresent
    name: app
    ports:
    - containerPort: 8080
      name: http
      protocol: TCP
    readinessProbe:
      failureThreshold: 3
      periodSeconds: 10
      successThreshold: 1
      tcpSocket:
        port: http
      timeoutSeconds: 1
    resources: {}
    terminationMessagePath: /dev/termination-log
    terminationMessagePolicy: File
    volumeMounts:
    - mountPath: /var/run/secrets/kubernetes.io/serviceaccount
      name: kube-api-access-2bdl7
      readOnly: true
  dnsPolicy: ClusterFirst
  enableServiceLinks: true
  nodeName: fake-1
  preemptionPolicy: PreemptLowerPriority
  priority: 0
  restartPolicy: Always
  schedulerName: default-scheduler
  securityContext: {}
  serviceAccount: default
  serviceAccountName: default
  terminationGracePeriodSeconds: 30
  tolerations:
  - effect: NoExecute
    key: node.kubernetes.io/not-ready
    operator: Exists
    tolerationSeconds: 300
  - effect: NoExecute
    key: node.kubernetes.io/unreachable
    operator: Exists
    tolerationSeconds: 300
  volumes:
  - name: kube-api-access-2bdl7
    projected:
      defaultMode: 420
      sources:
      - serviceAccountToken:
          expirationSeconds: 3607
          path: token
      - configMap:
          items:
          - key: ca.crt
            path: ca.crt
          name: kube-root-ca.crt
      - downwardAPI:
          items:
          - fieldRef:
              apiVersion: v1
              fieldPath: metadata.namespace
            path: namespace
status:
  conditions:
  - lastProbeTime: null
    lastTransitionTime: "2027-01-09T13:18:36Z"
    status: "True"
    type: Initialized
  - lastProbeTime: null
    lastTransitionTime: "2027-01-09T13:18:36Z"
    status: "True"
    type: Ready
  - lastProbeTime: null
    lastTransitionTime: "2027-01-09T13:18:36Z"
    status: "True"
    type: ContainersReady
  - lastProbeTime: null
    lastTransitionTime: "2027-01-09T13:18:36Z"
    status: "True"
    type: PodScheduled
  containerStatuses:
  - image: countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
    imageID: countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
    lastState: {}
    name: app
    ready: true
    restartCount: 0
    started: true
    state:
      running:
        startedAt: "2027-01-09T13:18:36Z"
  phase: Running
  podIP: 10.244.0.5
  podIPs:
  - ip: 10.244.0.5
  qosClass: BestEffort
  startTime: "2027-01-09T13:18:36Z"
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  annotations:
    pv.kubernetes.io/bind-completed: "yes"
  creationTimestamp: "2027-01-09T13:18:24Z"
  finalizers:
  - kubernetes.io/pvc-protection
  name: data-db-0
  namespace: prod
  resourceVersion: "425"
  uid: 14e1fd5b-6314-4ad9-8385-f1a1f4f13e80
spec:
  accessModes:
  - ReadWriteOnce
  resources:
    requests:
      storage: 1Gi
  storageClassName: prod
  volumeMode: Filesystem
  volumeName: prod-data-db-0
status:
  accessModes:
  - ReadWriteOnce
  capacity:
    storage: 1Gi
  phase: Bound
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  annotations:
    pv.kubernetes.io/bind-completed: "yes"
  creationTimestamp: "2027-01-09T13:18:24Z"
  finalizers:
  - kubernetes.io/pvc-protection
  name: data-db-1
  namespace: prod
  resourceVersion: "597"
  uid: e5875dda-0b9c-4334-869c-94127667e411
spec:
  accessModes:
  - ReadWriteOnce
  resources:
    requests:
      storage: 1Gi
  storageClassName: prod
  volumeMode: Filesystem
  volumeName: prod-data-db-1
status:
  accessModes:
  - ReadWriteOnce
  capacity:
    storage: 1Gi
  phase: Bound
---
apiVersion: v1
kind: Service
metadata:
  annotations:
    changes.countersign.dev/services: v1 dev@example.com 0 eyJwYXlsb2FkVHlwZSI6ImFwcGxpY2F0aW9uL3ZuZC5jb3VudGVyc2lnbi5jaGFuZ2UudjEranNvbiIsInBheWxvYWQiOiJleUpqYkhWemRHVnlJam9pTlRrMlkyRXpNRE10TVRJd1lpMDBNMkl5TFRreU5qY3RNREV6TXpoaE1EbGtOR1kzTURNMVl6bGxOR0V0WW1VM01pMDBOV1l4TFRsbFlUZ3RNVGd4WVRNNVl6RXdPVGd5SWl3aWJtRnRaWE53WVdObElqb2ljSEp2WkNJc0ltdHBibVFpT2lKVFpYSjJhV05sSWl3aWJtRnRaU0k2SW1SaUlpd2lkWE5sY2lJNkltUmxka0JsZUdGdGNHeGxMbU52YlNJc0luUnZiMndpT25SeWRXVXNJbk5oYkhRaU9pSkNVRTlWV2tZM1FsVkpVRlZNV0ZBM0lpd2lZV1owWlhJaU9pSTBVRkE1ZFY5RE5VOTVhelZSWlRsM0luMD0iLCJzaWduYXR1cmVzIjpbeyJrZXlpZCI6IjgzMjRkODVhNTgwOWFhOGYiLCJzaWciOiJWVlB3RjBJaHJnZ0pUSTdvU0M4cXlPd0tMZUI3OFR5d1dLL0oyOTAyQi9BNEt6QlQ5WTdnblNWRDM0RjI0bktLb3NLYXBydmozUnJUa3o5NmY3MGdEUT09In1dfQ
    countersign.dev/epoch: "1"
    countersign.dev/selector: '{"app":"db"}'
    receipts.countersign.dev/config-authors: v1 dev@example.com eyJwYXlsb2FkVHlwZSI6ImFwcGxpY2F0aW9uL3ZuZC5jb3VudGVyc2lnbi5jb25maWctYXV0aG9ycy52MStqc29uIiwicGF5bG9hZCI6ImV5SmpiSFZ6ZEdWeUlqb2lOVGsyWTJFek1ETXRNVEl3WWkwME0ySXlMVGt5TmpjdE1ERXpNemhoTURsa05HWTNNRE0xWXpsbE5HRXRZbVUzTWkwME5XWXhMVGxsWVRndE1UZ3hZVE01WXpFd09UZ3lJaXdpYm1GdFpYTndZV05sSWpvaWNISnZaQ0lzSW10cGJtUWlPaUpUWlhKMmFXTmxJaXdpYm1GdFpTSTZJbVJpSWl3aWFHRnphQ0k2SWpCaU1UWmtOams1T1RaallUTmhaalVpTENKaGRYUm9iM0p6SWpwYkltUmxka0JsZUdGdGNHeGxMbU52YlNKZExDSjBhVzFsSWpveE56azVOVEF3TnpBMExDSnpaV3hsWTNSdmNpSTZJbUptTm1RMk5tRXlOek0wTVdSaFpUSTJaRFJsWkRWa1pUSXdZbU0zWm1Gaklpd2ljSEpsZG1sdmRYTlRaV3hsWTNSdmNpSTZJalEwTVRNMlptRXpOVFZpTXpZM09HRXhNVFEyWVdReE5tWTNaVGcyTkRsbEluMD0iLCJzaWduYXR1cmVzIjpbeyJrZXlpZCI6IjgzMjRkODVhNTgwOWFhOGYiLCJzaWciOiJyUEluRnJwTllXNGFpb3psUGxNbVFBcWV0YzFuZGFiaG41cGhsYy9ubWJZZ25xOE55UWlyc3VGUHR4Rm5TckRSZEJ5SXJJUk1iYmdZQ3VvQkJqR1RCUT09In1dfQ
  creationTimestamp: "2027-01-09T13:18:24Z"
  labels:
    countersign.dev/release: shop
    countersign.dev/role: active
  name: db
  namespace: prod
  resourceVersion: "585"
  uid: a7e07ee8-eba0-44dd-8096-01f5058ecfeb
spec:
  clusterIP: None
  clusterIPs:
  - None
  internalTrafficPolicy: Cluster
  ipFamilies:
  - IPv4
  ipFamilyPolicy: SingleStack
  ports:
  - port: 5432
    protocol: TCP
    targetPort: 5432
  selector:
    app: db
    countersign.dev/release: shop
    countersign.dev/statefulset: db
  sessionAffinity: None
  type: ClusterIP
status:
  loadBalancer: {}
---
apiVersion: v1
kind: Service
metadata:
  annotations:
    changes.countersign.dev/services: v1 dev@example.com 0 eyJwYXlsb2FkVHlwZSI6ImFwcGxpY2F0aW9uL3ZuZC5jb3VudGVyc2lnbi5jaGFuZ2UudjEranNvbiIsInBheWxvYWQiOiJleUpqYkhWemRHVnlJam9pTlRrMlkyRXpNRE10TVRJd1lpMDBNMkl5TFRreU5qY3RNREV6TXpoaE1EbGtOR1kzTURNMVl6bGxOR0V0WW1VM01pMDBOV1l4TFRsbFlUZ3RNVGd4WVRNNVl6RXdPVGd5SWl3aWJtRnRaWE53WVdObElqb2ljSEp2WkNJc0ltdHBibVFpT2lKVFpYSjJhV05sSWl3aWJtRnRaU0k2SW1SaUxXWnBjbk4wSWl3aWRYTmxjaUk2SW1SbGRrQmxlR0Z0Y0d4bExtTnZiU0lzSW5SdmIyd2lPblJ5ZFdVc0luTmhiSFFpT2lKV1ZreFpORkZJVGtGTFdVNVRORmxRSWl3aVlXWjBaWElpT2lKVGRWOWZaME4wTUd4Mk5GTjVUSGhxSW4wPSIsInNpZ25hdHVyZXMiOlt7ImtleWlkIjoiODMyNGQ4NWE1ODA5YWE4ZiIsInNpZyI6InVJU1QzWEo2dHpBT1drL3pqQW53bVVPTnZVbm5uSXVqSlRidVNxNXU4QVkzUEphNzlPUDUvWGVjTTV1bktqTGgyNVpaMjlZSWtZSUNLdThWT2ljYUF3PT0ifV19
    countersign.dev/epoch: "1"
    countersign.dev/selector: '{"statefulset.kubernetes.io/pod-name":"db-0"}'
    receipts.countersign.dev/config-authors: v1 dev@example.com eyJwYXlsb2FkVHlwZSI6ImFwcGxpY2F0aW9uL3ZuZC5jb3VudGVyc2lnbi5jb25maWctYXV0aG9ycy52MStqc29uIiwicGF5bG9hZCI6ImV5SmpiSFZ6ZEdWeUlqb2lOVGsyWTJFek1ETXRNVEl3WWkwME0ySXlMVGt5TmpjdE1ERXpNemhoTURsa05HWTNNRE0xWXpsbE5HRXRZbVUzTWkwME5XWXhMVGxsWVRndE1UZ3hZVE01WXpFd09UZ3lJaXdpYm1GdFpYTndZV05sSWpvaWNISnZaQ0lzSW10cGJtUWlPaUpUWlhKMmFXTmxJaXdpYm1GdFpTSTZJbVJpTFdacGNuTjBJaXdpYUdGemFDSTZJakJpTVRaa05qazVPVFpqWVROaFpqVWlMQ0poZFhSb2IzSnpJanBiSW1SbGRrQmxlR0Z0Y0d4bExtTnZiU0pkTENKMGFXMWxJam94TnprNU5UQXdOekEwTENKelpXeGxZM1J2Y2lJNkltRTVOMk15WXpKa016a3dNekV5WldReE5UTTVZakptTnpRMlptSTRPVFF3SWl3aWNISmxkbWx2ZFhOVFpXeGxZM1J2Y2lJNklqUTBNVE0yWm1Fek5UVmlNelkzT0dFeE1UUTJZV1F4Tm1ZM1pUZzJORGxsSW4wPSIsInNpZ25hdHVyZXMiOlt7ImtleWlkIjoiODMyNGQ4NWE1ODA5YWE4ZiIsInNpZyI6Im1jWUZTUGN6S0JlTzZJZzNUN0FOZHNSSEZnSFlTM21RbGFweVBzeEZxdnZidnhvL0pPQVNtd1A2ZGdOajZ1YmZvc29OR1BxclZaWDZFY2xFTDFFWENBPT0ifV19
  creationTimestamp: "2027-01-09T13:18:24Z"
  labels:
    countersign.dev/release: shop
    countersign.dev/role: active
  name: db-first
  namespace: prod
  resourceVersion: "527"
  uid: 026d06d1-4895-4ae1-801b-49540ec8e59a
spec:
  clusterIP: None
  clusterIPs:
  - None
  internalTrafficPolicy: Cluster
  ipFamilies:
  - IPv4
  ipFamilyPolicy: SingleStack
  ports:
  - port: 5432
    protocol: TCP
    targetPort: 5432
  selector:
    countersign.dev/release: shop
    countersign.dev/statefulset: db
    statefulset.kubernetes.io/pod-name: db-0
  sessionAffinity: None
  type: ClusterIP
status:
  loadBalancer: {}
---
apiVersion: v1
kind: Service
metadata:
  annotations:
    changes.countersign.dev/services: v1 dev@example.com 0 eyJwYXlsb2FkVHlwZSI6ImFwcGxpY2F0aW9uL3ZuZC5jb3VudGVyc2lnbi5jaGFuZ2UudjEranNvbiIsInBheWxvYWQiOiJleUpqYkhWemRHVnlJam9pTlRrMlkyRXpNRE10TVRJd1lpMDBNMkl5TFRreU5qY3RNREV6TXpoaE1EbGtOR1kzTURNMVl6bGxOR0V0WW1VM01pMDBOV1l4TFRsbFlUZ3RNVGd4WVRNNVl6RXdPVGd5SWl3aWJtRnRaWE53WVdObElqb2ljSEp2WkNJc0ltdHBibVFpT2lKVFpYSjJhV05sSWl3aWJtRnRaU0k2SW5Ob2IzQWlMQ0oxYzJWeUlqb2laR1YyUUdWNFlXMXdiR1V1WTI5dElpd2ljMkZzZENJNklreElXVXROTkVSQlVVVk9OVlJHTkZFaUxDSmhablJsY2lJNkluTllaVGRhTTFkcFNqSlFVVzl2YTJRaWZRPT0iLCJzaWduYXR1cmVzIjpbeyJrZXlpZCI6IjgzMjRkODVhNTgwOWFhOGYiLCJzaWciOiJZUFJTZ05aNEIvb04xNDQ5UEV4VTBvTEcyck1Ya3RUMXQ2NDRDRzdYckdtRUtmV1ptUmk4MWhxWGg3eVZ4Ui9iSlh1QU41dG4wbEFTR25FZHhFbmhDQT09In1dfQ
    countersign.dev/epoch: "1"
    receipts.countersign.dev/config-authors: v1 dev@example.com eyJwYXlsb2FkVHlwZSI6ImFwcGxpY2F0aW9uL3ZuZC5jb3VudGVyc2lnbi5jb25maWctYXV0aG9ycy52MStqc29uIiwicGF5bG9hZCI6ImV5SmpiSFZ6ZEdWeUlqb2lOVGsyWTJFek1ETXRNVEl3WWkwME0ySXlMVGt5TmpjdE1ERXpNemhoTURsa05HWTNNRE0xWXpsbE5HRXRZbVUzTWkwME5XWXhMVGxsWVRndE1UZ3hZVE01WXpFd09UZ3lJaXdpYm1GdFpYTndZV05sSWpvaWNISnZaQ0lzSW10cGJtUWlPaUpUWlhKMmFXTmxJaXdpYm1GdFpTSTZJbk5vYjNBaUxDSm9ZWE5vSWpvaU5XVTRPVFE0TURNMU56QXhNVGszTlNJc0ltRjFkR2h2Y25NaU9sc2laR1YyUUdWNFlXMXdiR1V1WTI5dElsMHNJblJwYldVaU9qRTNPVGsxTURBM01EUjkiLCJzaWduYXR1cmVzIjpbeyJrZXlpZCI6IjgzMjRkODVhNTgwOWFhOGYiLCJzaWciOiJpaVZrdzhwdVU3T2ZMSVlzOTRhNWY3MHdTWTc5b3VndFV6cVgxbG5ickNidVZkeVAvZmYxR0dHUGFvejl6QzVxU3FCZFJUMlk4QXllZU5WYXBKcUhCdz09In1dfQ
  creationTimestamp: "2027-01-09T13:18:24Z"
  labels:
    countersign.dev/release: shop
    countersign.dev/role: active
  name: shop
  namespace: prod
  resourceVersion: "523"
  uid: 943ddbf0-8112-4a5d-a49b-89448d435cd9
spec:
  clusterIP: 10.96.78.226
  clusterIPs:
  - 10.96.78.226
  internalTrafficPolicy: Cluster
  ipFamilies:
  - IPv4
  ipFamilyPolicy: SingleStack
  ports:
  - name: http
    port: 80
    protocol: TCP
    targetPort: 8080
  selector:
    countersign.dev/color: blue
    countersign.dev/release: shop
    countersign.dev/revision: d626ae8824a109bf0a323c435b96d9b5
    countersign.dev/workload: shop
  sessionAffinity: None
  type: ClusterIP
status:
  loadBalancer: {}
---
apiVersion: v1
kind: Service
metadata:
  annotations:
    countersign.dev/inherited: ""
  creationTimestamp: "2027-01-09T13:18:26Z"
  labels:
    countersign.dev/release: shop
    countersign.dev/role: preview
  name: shop-preview
  namespace: prod
  resourceVersion: "642"
  uid: 5bd8d9d5-cf8a-47b5-82db-a09b7e5e28fa
spec:
  clusterIP: 10.96.214.57
  clusterIPs:
  - 10.96.214.57
  internalTrafficPolicy: Cluster
  ipFamilies:
  - IPv4
  ipFamilyPolicy: SingleStack
  ports:
  - name: http
    port: 80
    protocol: TCP
    targetPort: 8080
  selector:
    countersign.dev/color: green
    countersign.dev/release: shop
    countersign.dev/revision: bcdf2c28df44f61c862195ac9324c8f4
    countersign.dev/workload: shop
  sessionAffinity: None
  type: ClusterIP
status:
  loadBalancer: {}
---
addressType: IPv4
apiVersion: discovery.k8s.io/v1
endpoints:
- addresses:
  - 10.244.0.3
  conditions:
    ready: true
    serving: true
    terminating: false
  hostname: db-1
  nodeName: fake-0
  targetRef:
    kind: Pod
    name: db-1
    namespace: prod
    uid: 9de0f0a4-2ca2-4471-bd9a-31c6b3b3ed1e
- addresses:
  - 10.244.0.2
  conditions:
    ready: true
    serving: true
    terminating: false
  hostname: db-0
  nodeName: fake-1
  targetRef:
    kind: Pod
    name: db-0
    namespace: prod
    uid: 7dac062f-742a-4e1e-b5b3-b6bd81b1a01d
kind: EndpointSlice
metadata:
  annotations:
    endpoints.kubernetes.io/last-change-trigger-time: "2027-01-09T13:18:28Z"
  creationTimestamp: "2027-01-09T13:18:24Z"
  generateName: db-
  generation: 12
  labels:
    countersign.dev/release: shop
    countersign.dev/role: active
    endpointslice.kubernetes.io/managed-by: endpointslice-controller.k8s.io
    kubernetes.io/service-name: db
    service.kubernetes.io/headless: ""
  name: db-5w8mr
  namespace: prod
  ownerReferences:
  - apiVersion: v1
    blockOwnerDeletion: true
    controller: true
    kind: Service
    name: db
    uid: a7e07ee8-eba0-44dd-8096-01f5058ecfeb
  resourceVersion: "582"
  uid: 17fb8b16-8fea-4fc1-ac1b-45e14c3f7ba0
ports:
- name: ""
  port: 5432
  protocol: TCP
---
addressType: IPv4
apiVersion: discovery.k8s.io/v1
endpoints:
- addresses:
  - 10.244.0.2
  conditions:
    ready: true
    serving: true
    terminating: false
  nodeName: fake-1
  targetRef:
    kind: Pod
    name: db-0
    namespace: prod
    uid: 7dac062f-742a-4e1e-b5b3-b6bd81b1a01d
kind: EndpointSlice
metadata:
  annotations:
    endpoints.kubernetes.io/last-change-trigger-time: "2027-01-09T13:18:28Z"
  creationTimestamp: "2027-01-09T13:18:24Z"
  generateName: db-first-
  generation: 8
  labels:
    countersign.dev/release: shop
    countersign.dev/role: active
    endpointslice.kubernetes.io/managed-by: endpointslice-controller.k8s.io
    kubernetes.io/service-name: db-first
    service.kubernetes.io/headless: ""
  name: db-first-qwntw
  namespace: prod
  ownerReferences:
  - apiVersion: v1
    blockOwnerDeletion: true
    controller: true
    kind: Service
    name: db-first
    uid: 026d06d1-4895-4ae1-801b-49540ec8e59a
  resourceVersion: "580"
  uid: ed25e10c-8af6-4e4d-84c4-2249133285bb
ports:
- name: ""
  port: 5432
  protocol: TCP
---
addressType: IPv4
apiVersion: discovery.k8s.io/v1
endpoints:
- addresses:
  - 10.244.0.4
  conditions:
    ready: true
    serving: true
    terminating: false
  nodeName: fake-1
  targetRef:
    kind: Pod
    name: shop-blue-65fcb8d767-gj5xj
    namespace: prod
    uid: 07df64f3-2a8a-4f15-85fd-42a4daa70dac
kind: EndpointSlice
metadata:
  annotations:
    endpoints.kubernetes.io/last-change-trigger-time: "2027-01-09T13:18:26Z"
  creationTimestamp: "2027-01-09T13:18:25Z"
  generateName: shop-
  generation: 2
  labels:
    countersign.dev/release: shop
    countersign.dev/role: active
    endpointslice.kubernetes.io/managed-by: endpointslice-controller.k8s.io
    kubernetes.io/service-name: shop
  name: shop-gw22s
  namespace: prod
  ownerReferences:
  - apiVersion: v1
    blockOwnerDeletion: true
    controller: true
    kind: Service
    name: shop
    uid: 943ddbf0-8112-4a5d-a49b-89448d435cd9
  resourceVersion: "524"
  uid: 5346c1a6-6c2e-4c09-a7a5-a5de4c19f582
ports:
- name: http
  port: 8080
  protocol: TCP
---
addressType: IPv4
apiVersion: discovery.k8s.io/v1
endpoints:
- addresses:
  - 10.244.0.5
  conditions:
    ready: true
    serving: true
    terminating: false
  nodeName: fake-1
  targetRef:
    kind: Pod
    name: shop-green-764865b9cc-rgr5t
    namespace: prod
    uid: 087cbc67-b747-47af-9b69-77df4f3997fd
kind: EndpointSlice
metadata:
  annotations:
    endpoints.kubernetes.io/last-change-trigger-time: "2027-01-09T13:18:36Z"
  creationTimestamp: "2027-01-09T13:18:26Z"
  generateName: shop-preview-
  generation: 2
  labels:
    countersign.dev/release: shop
    countersign.dev/role: preview
    endpointslice.kubernetes.io/managed-by: endpointslice-controller.k8s.io
    kubernetes.io/service-name: shop-preview
  name: shop-preview-js7s2
  namespace: prod
  ownerReferences:
  - apiVersion: v1
    blockOwnerDeletion: true
    controller: true
    kind: Service
    name: shop-preview
    uid: 5bd8d9d5-cf8a-47b5-82db-a09b7e5e28fa
  resourceVersion: "645"
  uid: a03e0a54-644a-4fcb-9ecf-06150d9ccbd8
ports:
- name: http
  port: 8080
  protocol: TCP
---
apiVersion: v1
data:
  ca.crt: |
    -----BEGIN CERTIFICATE-----
    MIIBjTCCATSgAwIBAgIIdOQx7AfQfcIwCgYIKoZIzj0EAwIwHDEaMBgGA1UEAxMR
    Y291bnRlcnNpZ24tbG9jYWwwHhcNMjcwMTA5MTMxODA5WhcNMzcwMTA2MTMxODA5
    WjAcMRowGAYDVQQDExFjb3VudGVyc2lnbi1sb2NhbDBZMBMGByqGSM49AgEGCCqG
    SM49AwEHA0IABBgBYPCj/kok+g0QB9ncCEPLvqTVgt5CsHOnYcMCfILO3CQc3d9m
    X0Hb3/XoDP0EqGaN+i3ht8Xkfi/Ma0aG53yjYDBeMA4GA1UdDwEB/wQEAwICpDAP
    BgNVHRMBAf8EBTADAQH/MB0GA1UdDgQWBBTwypOcj7JDdPUleROSbbcrZAPR0jAc
    BgNVHREEFTATghFjb3VudGVyc2lnbi1sb2NhbDAKBggqhkjOPQQDAgNHADBEAiBJ
    gPaEARI7pfNPrVNZYWEKR8te9WzXAAeKSDum5mYTqgIgOnFYT2NNCxyfcCzrINE1
    miDV6oydT+TM1TPR3HY0InM=
    -----END CERTIFICATE-----
kind: ConfigMap
metadata:
  annotations:
    kubernetes.io/description: Contains a CA bundle that can be used to verify the
      kube-apiserver when using internal endpoints such as the internal service IP
      or kubernetes.default.svc. No other usage is guaranteed across distributions
      of Kubernetes clusters.
  creationTimestamp: "2027-01-09T13:18:23Z"
  name: kube-root-ca.crt
  namespace: prod
  resourceVersion: "402"
  uid: a4030f18-c7c3-4281-8341-c32588335660
