package onnx

import (
	"cmp"
	"math"
	"slices"
)

func scaler(c *compiler) *tensor {
	centered := c.combine(float32Type, c.numbers(0), c.required("offset"), subtract)
	return c.combine(float32Type, centered, c.required("scale"), multiply)
}

func binarizer(c *compiler) *tensor {
	threshold := c.float("threshold", 0)
	return c.function(func(x float64) float64 { return truth(x > threshold) })
}

func imputer(c *compiler) *tensor {
	x, missing := c.numbers(0), c.float("replaced_value_float", 0)
	if !x.element.isFloat() {
		missing = c.float("replaced_value_int64", 0)
	}
	return c.combine(x.element, x, c.required("imputed_value_floats", "imputed_value_int64s"), func(x, imputed float64) float64 {
		if cmp.Compare(x, missing) == 0 { // which is true for two NaNs
			return imputed
		}
		return x
	})
}

func normalizer(c *compiler) *tensor {
	norms := map[string]func([]float64) float64{"MAX": largestNumber, "L1": l1Norm, "L2": l2Norm}
	x := c.numbers(0)
	norm := c.reduce(float64Type, x, []int{-1}, norms[c.choice("norm", "MAX", "L1", "L2")])
	return c.combine(float32Type, x, norm, func(x, norm float64) float64 { return x / cmp.Or(norm, 1) })
}

// largestNumber skips missing values, as the Normalizer of ONNX Runtime does.
func largestNumber(values []float64) float64 { return slices.MaxFunc(values, cmp.Compare) }

// positions maps the sortKey of each value of a constant to its index.
func (c *compiler) positions(keys *tensor) map[uint64]int {
	c.allocate(keys.size * entryValues)
	positions := make(map[uint64]int, keys.size)
	for i, key := range keys.values {
		positions[sortKey(key)] = i
	}
	return positions
}

// categorical returns the first operand, which must have the same kind of values as its categories.
func (c *compiler) categorical(categories *tensor) *tensor {
	x := c.operand(0)
	if (x.element == stringType) != (categories.element == stringType) {
		reject("the input and its categories have different types")
	}
	return x
}

func oneHotEncoder(c *compiler) *tensor {
	categories := c.labels("cats_int64s", "cats_strings")
	x, positions, acceptsUnknown := c.categorical(categories), c.positions(categories), c.integer("zeros", 1) != 0
	dims := append(append([]int{}, x.dims...), categories.size)
	return c.step(float32Type, dims, x.size*mathWork, []*tensor{x}, func(r *run, out *tensor) {
		to := r.all(out)
		clear(to)
		for i, category := range r.all(x) {
			if at, known := positions[sortKey(math.Trunc(category))]; known {
				to[i*categories.size+at] = 1
			} else if !acceptsUnknown {
				r.fail(i/x.size, "a value is not among the categories of the model's OneHotEncoder")
			}
		}
	})
}

func labelEncoder(c *compiler) *tensor {
	keys := c.labels("keys_tensor", "keys_strings", "keys_int64s", "keys_floats")
	values := c.labels("values_tensor", "values_strings", "values_int64s", "values_floats")
	var unknown float64
	switch given := c.list("default_tensor"); {
	case keys.size != values.size || given != nil && given.element != values.element:
		reject("the keys, the values and the default do not match")
	case given != nil:
		unknown = given.values[0]
	case values.element == stringType:
		name := "_Unused"
		if given = c.list("default_string"); given != nil {
			name = c.text(given, 0)
		}
		unknown = c.strings.add([]byte(name))
	case values.element.isFloat():
		unknown = c.float("default_float", 0)
	default:
		unknown = c.float("default_int64", -1)
	}
	positions := c.positions(keys)
	return c.apply(values.element, c.categorical(keys), func(key float64) float64 {
		if at, known := positions[sortKey(key)]; known {
			return values.values[at]
		}
		return unknown
	})
}
