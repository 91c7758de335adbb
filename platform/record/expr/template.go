package expr

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
)

// A simple CASE, IN, BETWEEN and NULLIF repeat an operand, so nested ones would be stored in exponential space. A template
// stores the operand once:
//
//	TEMPLATE('<body as JSON>', operand 1, operand 2, …)
//
// It means the body in which the column named i is replaced by operand i. An operand is evaluated at most once per row, and
// only for the rows that reach one of its uses. The body is a constant because it has its own column names: code that renames
// columns or moves subexpressions cannot enter it, and code that compares expressions includes it.
const templateName = "TEMPLATE"

// These constants determine stored plans.
const (
	minSharedNodes = 32  // a smaller operand is copied
	minSavedNodes  = 256 // so is one whose additional copies have fewer nodes
	maxSharedDepth = 6   // how far below the root the uses of an operand are counted
)

func templates() []Function {
	return []Function{{Name: templateName, most: -1, expand: func(string, []*Node) (*Node, error) { return nil, &UnknownError{templateName} }}}
}

// Share returns an equivalent template if the call n uses a large operand repeatedly, and otherwise n. Rules do not look into
// templates, so small expressions are left as they are. So are non-deterministic ones, whose calls the planner must find.
func Share(n *Node, sizes *Sizes) *Node {
	if size := sizes.Of(n); size.Nodes <= minSavedNodes || size.Impure {
		return n
	}
	t := template{repeated: repeatedOperands(n, sizes), positions: map[any]int{}, args: []*Node{nil}}
	if len(t.repeated) == 0 {
		return n
	}
	body, err := json.Marshal(t.body(n))
	if err != nil {
		return n // storing the plan reports it
	}
	t.args[0] = Literal(text, Constant{Text: string(body)})
	return &Node{Op: OpCall, Name: templateName, Type: n.Type, Args: t.args}
}

// repeatedOperands returns the calls below the root that are worth sharing.
func repeatedOperands(root *Node, sizes *Sizes) map[*Node]bool {
	uses, repeated := map[*Node]int{}, map[*Node]bool{}
	var count func(n *Node, depth int)
	count = func(n *Node, depth int) {
		for _, a := range n.Args {
			nodes := sizes.Of(a).Nodes
			if nodes < minSharedNodes {
				continue
			}
			if uses[a]++; (uses[a]-1)*nodes >= minSavedNodes {
				repeated[a] = true
			} else if uses[a] == 1 && depth < maxSharedDepth {
				count(a, depth+1)
			}
		}
	}
	count(root, 1)
	return repeated
}

// template collects the arguments of a template.
type template struct {
	repeated  map[*Node]bool
	args      []*Node
	positions map[any]int // in args, by node or by the name and type of a column
}

// body returns n with its columns, UDF calls, templates and repeated operands moved to the arguments.
func (t *template) body(n *Node) *Node {
	var key any = n
	switch {
	case n.Op == OpConstant:
		return n
	case n.Op == OpColumn:
		key = [2]string{n.Name, n.Type.String()}
	case !t.repeated[n] && n.Name != templateName && lookup(n.Name) != nil:
		return n.mapArgs(t.body)
	}
	if t.positions[key] == 0 {
		t.positions[key], t.args = len(t.args), append(t.args, n)
	}
	return Column(strconv.Itoa(t.positions[key]), n.Type)
}

// mapArgs returns a copy of a call with f applied to its arguments.
func (n *Node) mapArgs(f func(*Node) *Node) *Node {
	out := *n
	out.Args = make([]*Node, len(n.Args))
	for i, a := range n.Args {
		out.Args[i] = f(a)
	}
	return &out
}

func templateBody(n *Node) (*Node, error) {
	if len(n.Args) == 0 || n.Args[0].Op != OpConstant {
		return nil, errors.New("the expression template has no body")
	}
	body := new(Node)
	if err := json.Unmarshal([]byte(n.Args[0].Value.Text), body); err != nil {
		return nil, fmt.Errorf("read expression template: %w", err)
	}
	return body, nil
}

// template compiles a template as its body, in which all uses of an operand share one value per row.
func (p *Program) template(n *Node, lazy bool) (*unit, error) {
	body, err := templateBody(n)
	if err != nil {
		return nil, err
	}
	operands := map[string]*Node{}
	for i, a := range n.Args[1:] {
		if operands[strconv.Itoa(i+1)] = a; a.Op == OpCall && p.operands[a] == nil {
			p.operands[a] = &copiedCall{}
		}
	}
	var fill func(n *Node) *Node
	fill = func(n *Node) *Node {
		if operand := operands[n.Name]; n.Op == OpColumn && operand != nil {
			return operand
		}
		return n.mapArgs(fill)
	}
	return p.compile(As(fill(body), n.Type), lazy)
}

// useOfOperand returns a unit for one use of a template's operand. Only the first use lists the operand as its argument, so
// that the units remain a tree.
func (p *Program) useOfOperand(n *Node, c *copiedCall) (*unit, error) {
	u := &unit{node: &Node{Op: OpCall, Type: n.Type}, storage: storageOf(n.Type), view: true, run: c.run}
	if c.call != nil {
		return u, nil
	}
	operand := *n
	var err error
	c.call, err = p.compile(&operand, true)
	u.args = []*unit{c.call}
	return u, err
}
