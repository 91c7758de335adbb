pipeline: users
module: users.wasm
functions:
  egress:
    - {id: social/posts, topic: posts}
