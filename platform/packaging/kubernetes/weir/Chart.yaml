apiVersion: v2
name: weir
description: A serverless platform for stateful stream processing
type: application
version: 0.2.0
appVersion: main
kubeVersion: '>=1.27.0-0'
home: https://github.com/weirstream/weir
