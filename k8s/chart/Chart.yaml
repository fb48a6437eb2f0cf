apiVersion: v2
name: rapid
version: 1.0.0
description: Rapid Analysis tells a control room within seconds whether an image is good.
kubeVersion: ">=1.29.0-0"
