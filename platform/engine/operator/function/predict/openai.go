package predict

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/base/auth/secrets"
	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
	"github.com/weirstream/weir/platform/engine/operator/support/rowqueue"
	"github.com/weirstream/weir/platform/record/connector"
)

// The tags that precede the value of an encoded prediction.
const (
	tagNull  = iota
	tagValue // UTF-8, or little-endian float32 values
)

const maxQuotedBytes = 300

type message struct {
	Role    string `json:"role"`
	Content string `json:"content"`
}

// request returns the request for one input.
func (c *Config) request(input string) (*endpoint.Request, error) {
	body := map[string]any{}
	for name, value := range c.Parameters {
		body[name] = value
	}
	switch {
	case c.Task == Embedding:
		body["input"], body["encoding_format"] = input, "float"
	case c.SystemPrompt == "":
		body["messages"] = []message{{"user", input}}
	default:
		body["messages"] = []message{{"system", c.SystemPrompt}, {"user", input}}
	}
	encoded, err := json.Marshal(body)
	return &endpoint.Request{Endpoint: c.Model, Method: http.MethodPost, Headers: map[string]string{"Content-Type": "application/json"}, Body: encoded}, err
}

// prediction converts a response. It returns an error if the response shows that no row can succeed.
func (c *Config) prediction(r endpoint.Response) ([]byte, error) {
	var err error
	switch s := r.Status; {
	case s == http.StatusUnauthorized, s == http.StatusForbidden, s == http.StatusNotFound, s == http.StatusMethodNotAllowed, s/100 == 3:
		return nil, fmt.Errorf("model %s: %w; check its endpoint, credentials and model options: %w", c.Model, statusError(r), connector.ErrPermanent)
	case s == http.StatusPaymentRequired, s/100 == 4 && outOfCredit(r.Body):
		return nil, fmt.Errorf("model %s: %w; check the credit and the billing settings of the provider's account: %w", c.Model, statusError(r), connector.ErrPermanent)
	case s == http.StatusProxyAuthRequired, s == http.StatusGone, s/100 == 4 && misconfigured(r.Body):
		return nil, fmt.Errorf("model %s: %w; check its options: %w", c.Model, statusError(r), connector.ErrPermanent)
	case r.Error != "":
		err = errors.New(r.Error)
	case s/100 != 2:
		err = statusError(r)
	default:
		var value []byte
		if value, err = decodeResponse(c.Task, r.Body, c.RejectTruncated); err == nil {
			err = cmp.Or(c.checkDimension(value), checkUnaltered(r, value))
		}
		if err == nil {
			return append([]byte{tagValue}, value...), nil
		}
	}
	return rowqueue.Failure(fmt.Sprintf("model %s: %v", c.Model, err)), nil
}

// checkUnaltered rejects a prediction from which a secret was removed, because a query cannot tell it from a correct one.
func checkUnaltered(r endpoint.Response, value []byte) error {
	if names := r.Headers[endpoint.RedactedHeader]; names != "" && bytes.Contains(value, []byte(secrets.Redacted)) {
		return fmt.Errorf("the prediction contains the secret %s; if that is not a credential, list it in unredacted-secrets", names)
	}
	return nil
}

// checkDimension rejects an embedding from a server that ignores the requested dimension.
func (c *Config) checkDimension(embedding []byte) error {
	if want, got := string(c.Parameters["dimensions"]), strconv.Itoa(len(embedding)/4); want != "" && want != got {
		return fmt.Errorf("the embedding has %s dimensions, expected %s", got, want)
	}
	return nil
}

func statusError(r endpoint.Response) error {
	var body struct {
		Error struct {
			Message string `json:"message"`
		} `json:"error"`
	}
	if json.Unmarshal(r.Body, &body) != nil || body.Error.Message == "" {
		body.Error.Message = string(r.Body)
	}
	return fmt.Errorf("status %d: %.*q", r.Status, maxQuotedBytes, body.Error.Message)
}

// normalFinishReasons are the names by which servers report that a completion is complete or has reached its token limit.
var normalFinishReasons = append([]string{"", "stop", "stop_sequence", "end_turn", "eos", "eos_token"}, truncatedFinishReasons...)

var truncatedFinishReasons = []string{"length", "max_tokens", "model_length"}

func decodeResponse(task Task, body []byte, rejectTruncated bool) ([]byte, error) {
	var r struct {
		Choices []struct {
			Message struct {
				Content   *string           `json:"content"`
				Refusal   string            `json:"refusal"`
				ToolCalls []json.RawMessage `json:"tool_calls"`
			} `json:"message"`
			FinishReason string `json:"finish_reason"`
		} `json:"choices"`
		Data []struct {
			Embedding []*float32 `json:"embedding"`
		} `json:"data"`
	}
	if err := json.Unmarshal(body, &r); err != nil {
		return nil, fmt.Errorf("invalid response: expected JSON in the format of OpenAI's API, got %.*q", maxQuotedBytes, body)
	}
	if task == Completion && len(r.Choices) > 0 {
		switch c := r.Choices[0]; {
		case c.FinishReason == "content_filter":
			return nil, errors.New("the server's content filter has removed all or part of the completion")
		case c.Message.Refusal != "":
			return nil, fmt.Errorf("the model refused the request: %.*q", maxQuotedBytes, c.Message.Refusal)
		case len(c.Message.ToolCalls) > 0:
			return nil, errors.New("the model returned tool calls, which are not supported")
		case !slices.Contains(normalFinishReasons, strings.ToLower(c.FinishReason)):
			return nil, fmt.Errorf("the completion did not finish normally: its finish_reason is %.*q", maxQuotedBytes, c.FinishReason)
		case slices.Contains(truncatedFinishReasons, strings.ToLower(c.FinishReason)) && (c.Message.Content == nil || *c.Message.Content == ""):
			return nil, errors.New("the model reached its token limit before it produced any output, for example while reasoning")
		case rejectTruncated && slices.Contains(truncatedFinishReasons, strings.ToLower(c.FinishReason)):
			return nil, errors.New("the completion is truncated, because the model reached its token limit; raise 'max-tokens', or set 'allow-truncation' = 'true'")
		case c.Message.Content != nil:
			return []byte(*c.Message.Content), nil
		}
	}
	if task == Embedding && len(r.Data) > 0 && len(r.Data[0].Embedding) > 0 && !slices.Contains(r.Data[0].Embedding, nil) {
		var encoded []byte
		for _, x := range r.Data[0].Embedding {
			encoded = binary.LittleEndian.AppendUint32(encoded, math.Float32bits(*x))
		}
		return encoded, nil
	}
	return nil, fmt.Errorf("the response does not contain the requested %s: %.*q", task, maxQuotedBytes, body)
}

// appendPrediction adds a prediction that has not failed to the result column.
func appendPrediction(column *frame.ColumnBuilder, task Task, prediction []byte) {
	switch value := prediction[1:]; {
	case prediction[0] == tagNull:
		column.AppendNull()
	case task == Completion:
		column.AppendBytes(value)
	default:
		column.AppendList()
		for ; len(value) >= 4; value = value[4:] {
			column.Child(0).AppendFloat32(math.Float32frombits(binary.LittleEndian.Uint32(value)))
		}
	}
}
