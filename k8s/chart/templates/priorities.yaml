apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: rapid-current}
value: 100000
description: Work on the newest exposure. It preempts backlog work when a node is full.
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: rapid-backlog}
value: 10000
preemptionPolicy: Never
description: Work on older exposures and calib builds. It waits for free capacity and can be preempted.
