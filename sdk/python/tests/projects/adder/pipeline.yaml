pipeline: adder
module: ./adder.py
functions: {types: [test/adder]}
