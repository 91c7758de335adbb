package onnx

import (
	"cmp"
	"math"
	"slices"
)

const missingKey = math.MaxUint64

// sortKey maps numbers to integers in the same order, and NaN to missingKey.
func sortKey(x float64) uint64 {
	if math.IsNaN(x) {
		return missingKey
	}
	bits := math.Float64bits(x + 0) // -0 becomes 0
	return bits ^ (uint64(int64(bits)>>63) | 1<<63)
}

// branch continues with next[0] if the sortKey of a feature is at most span above low, and otherwise with next[1]. That range can
// wrap around, so one comparison without a jump serves all kinds of splits, and sends missing values either way.
type branch struct {
	low, span uint64
	next      [2]int32
	feature   int32
}

func (b *branch) follow(keys []uint64) int32 {
	side := 0
	if keys[b.feature]-b.low > b.span {
		side = 1
	}
	return b.next[side]
}

type weight struct {
	target int
	value  float64
}

// forest contains the branches of all trees, followed by their leaves. A leaf is a branch that leads to itself.
type forest struct {
	branches  []branch
	roots     []int32
	firstLeaf int32
	weights   [][]weight // by leaf
	work      int
}

// add adds the weights that the trees select to the scores of some rows. It follows four trees at a time, so that their loads overlap.
func (f *forest) add(keys []uint64, scores []float64, rows int) {
	features, targets := len(keys)/rows, len(scores)/rows
	branches, firstLeaf := f.branches, f.firstLeaf
	for trees := range slices.Chunk(f.roots, 4) {
		roots := [4]int32{firstLeaf, firstLeaf, firstLeaf, firstLeaf}
		copy(roots[:], trees)
		for row := range rows {
			k, sums := keys[row*features:][:features], scores[row*targets:][:targets]
			a, b, c, d := roots[0], roots[1], roots[2], roots[3]
			for min(a, b, c, d) < firstLeaf {
				a, b, c, d = branches[a].follow(k), branches[b].follow(k), branches[c].follow(k), branches[d].follow(k)
			}
			leaves := [4]int32{a, b, c, d}
			for _, leaf := range leaves[:len(trees)] {
				for _, w := range f.weights[leaf-firstLeaf] {
					sums[w.target] += w.value
				}
			}
		}
	}
}

// treeScores returns the sums of the weights. prefix is "target" or "class".
func (c *compiler) treeScores(prefix string, targets int, shared bool) *tensor {
	x := c.features()
	if x.size == 0 || targets < 1 {
		reject("the trees have no features or no targets")
	}
	f := c.readForest(x.size)
	f.readWeights(c, prefix, targets, shared)
	grown := f.forest
	sums := c.step(float64Type, []int{1, targets}, grown.work, []*tensor{x}, func(r *run, out *tensor) {
		r.keys = r.keys[:0]
		for _, value := range r.all(x) {
			r.keys = append(r.keys, sortKey(value))
		}
		clear(r.all(out))
		grown.add(r.keys, r.all(out), r.rows)
	})
	trees := 1.0
	if c.choice("aggregate_function", "SUM", "AVERAGE") == "AVERAGE" {
		trees = float64(len(f.roots))
	}
	base := cmp.Or(c.list("base_values_as_tensor", "base_values"), scalar(0))
	if shared && base.size == 2 && base.values[0] == base.values[1] {
		base = scalar(base.values[0])
	}
	if base.size > targets {
		reject("there are %d base values for %d scores", base.size, targets)
	}
	return c.combine(float64Type, sums, base, func(sum, base float64) float64 { return sum/trees + base })
}

func treeRegressor(c *compiler) *tensor {
	return c.transformScores(c.treeScores("target", c.integer("n_targets", 1), false))
}

func treeClassifier(c *compiler) []*tensor {
	labels, classes := c.labels("classlabels_int64s", "classlabels_strings"), c.required("class_ids").values
	if labels.size != 2 || smallest(classes) != largest(classes) {
		return c.classify(c.treeScores("class", labels.size, false), labels, false)
	}
	// Exporters store only the score of the second class. It is a probability if no transformation follows.
	weights := c.required("class_weights_as_tensor", "class_weights").values
	isProbability := c.choice("post_transform", "NONE", "LOGISTIC") == "NONE" && !slices.ContainsFunc(weights, func(w float64) bool { return w < 0 })
	return c.classify(c.treeScores("class", 1, true), labels, isProbability)
}
