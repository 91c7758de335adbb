pipeline: adder
module: ./adder.ts
functions: {types: [test/adder]}
