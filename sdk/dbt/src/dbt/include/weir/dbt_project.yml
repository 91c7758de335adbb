name: dbt_weir
version: 1.9.0
config-version: 2
macro-paths: [macros]
