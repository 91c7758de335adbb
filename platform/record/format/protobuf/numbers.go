package protobuf

import (
	"cmp"
	"fmt"
	"math"
	"strconv"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/format/scalar"
	"github.com/weirstream/weir/platform/record/format/typed"
	"github.com/weirstream/weir/platform/record/int128"
	"github.com/weirstream/weir/platform/record/sqlvalue"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

func decodeDecimal(n *node, message []byte) error {
	var unscaled []byte
	fields, err := scanFields(message, 3, &unscaled)
	if err != nil {
		return err
	}
	v, ok := typed.BigEndian(unscaled)
	scale := int(int32(fields[2]))
	if ok = ok && max(scale, -scale) <= schema.MaxPrecision; ok && scale < 0 {
		v, ok = v.Rescale(0, -scale)
	}
	if !ok {
		return fmt.Errorf("the decimal has more than %d digits", schema.MaxPrecision)
	}
	return n.appendDecimal(v, max(scale, 0))
}

// decimalEncoder returns the encoder of a confluent.type.Decimal with the precision and scale of t.
func decimalEncoder(t schema.Type) encodeFunc {
	return func(dst []byte, c *frame.Column, row int) ([]byte, error) {
		v, problem := sqlvalue.Rescale(sqlvalue.DecimalAt(c, row), c.Type.Scale, t.Precision, t.Scale)
		if problem != "" {
			return dst, fmt.Errorf("%s does not fit the field's type DECIMAL(%d, %d)", scalar.AppendText(nil, c, row), t.Precision, t.Scale)
		}
		var all [16]byte
		size := typed.PutBigEndian(&all, v)
		dst = protowire.AppendBytes(protowire.AppendTag(dst, 1, protowire.BytesType), all[len(all)-size:])
		return appendVarints(dst, 0, int64(t.Precision), int64(t.Scale)), nil
	}
}

// The field numbers of the confluent.field_meta option and of its params.
const (
	fieldMetaNumber = 1088
	paramsNumber    = 2
)

// declaredDecimal returns the type in a field's confluent.field_meta option, or fallback. It reads the encoded options,
// because the extension is an unknown field in a descriptor set.
func declaredDecimal(f protoreflect.FieldDescriptor, fallback schema.Type) schema.Type {
	options, err := proto.Marshal(f.Options())
	if err != nil {
		return fallback
	}
	params := map[string]string{}
	eachEmbedded(options, fieldMetaNumber, func(meta []byte) {
		eachEmbedded(meta, paramsNumber, func(entry []byte) {
			var key string
			eachEmbedded(entry, 1, func(v []byte) { key = string(v) })
			eachEmbedded(entry, 2, func(v []byte) { params[key] = string(v) })
		})
	})
	precision, _ := strconv.Atoi(params["precision"]) // it is optional
	precision = min(cmp.Or(precision, schema.MaxPrecision), schema.MaxPrecision)
	if scale, err := strconv.Atoi(params["scale"]); err == nil && scale >= 0 && scale <= precision {
		return schema.DecimalOf(precision, scale)
	}
	return fallback
}

// eachEmbedded visits the values of a length-delimited field.
func eachEmbedded(src []byte, field protowire.Number, visit func([]byte)) {
	for {
		number, wire, size := protowire.ConsumeField(src)
		if size < 0 {
			return
		}
		if _, _, tag := protowire.ConsumeTag(src); number == field && wire == protowire.BytesType {
			v, _ := protowire.ConsumeBytes(src[tag:])
			visit(v)
		}
		src = src[size:]
	}
}

// unsignedEncoder returns the encoder of an unsigned field, for integers and decimals without a fraction.
func unsignedEncoder(kind protoreflect.Kind) encodeFunc {
	narrow := kind == protoreflect.Uint32Kind || kind == protoreflect.Fixed32Kind
	return func(dst []byte, c *frame.Column, row int) ([]byte, error) {
		var v int128.Int
		if c.Type.Kind == schema.Decimal {
			v = sqlvalue.DecimalAt(c, row)
		} else {
			v = int128.Int{Hi: c.IntAt(row) >> 63, Lo: uint64(c.IntAt(row))}
		}
		switch {
		case v.Hi != 0 || narrow && v.Lo > math.MaxUint32:
			return dst, fmt.Errorf("%s is out of range for %s", scalar.AppendText(nil, c, row), kind)
		case kind == protoreflect.Fixed32Kind:
			return protowire.AppendFixed32(dst, uint32(v.Lo)), nil
		case kind == protoreflect.Fixed64Kind:
			return protowire.AppendFixed64(dst, v.Lo), nil
		}
		return protowire.AppendVarint(dst, v.Lo), nil
	}
}

// enumEncoder returns an encoder that writes the name of an enum value as its number.
func enumEncoder(e protoreflect.EnumDescriptor) encodeFunc {
	numbers := map[string]protoreflect.EnumNumber{}
	for i := range e.Values().Len() {
		numbers[string(e.Values().Get(i).Name())] = e.Values().Get(i).Number()
	}
	return func(dst []byte, c *frame.Column, row int) ([]byte, error) {
		number, ok := numbers[string(c.BytesAt(row))]
		if !ok {
			return dst, fmt.Errorf("%.40q is not a value of the Protobuf enum %s", c.BytesAt(row), e.FullName())
		}
		return protowire.AppendVarint(dst, uint64(number)), nil
	}
}
