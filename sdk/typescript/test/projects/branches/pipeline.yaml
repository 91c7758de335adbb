pipeline: branches
module: branches.ts
functions:
  types: [branches/main, branches/child]
  egress:
    - {id: branches/log, topic: log}
