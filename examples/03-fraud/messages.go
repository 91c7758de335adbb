package main

import weir "github.com/weirstream/weir/sdk/go"

// Transaction is a record of the topic transactions.
type Transaction struct {
	ID       string `json:"id"`
	Account  string `json:"account"`
	Merchant string `json:"merchant"`
	Amount   int64  `json:"amount"`
}

// FraudCount is the number of confirmed frauds of an account in the last 30 days.
type FraudCount struct {
	Frauds int64 `json:"frauds"`
}

// MerchantScore is the risk of a merchant, from 0 to 100, or the reason why it is unknown.
type MerchantScore struct {
	Score int64  `json:"score"`
	Error string `json:"error,omitempty"`
}

// Features is the input of the model.
type Features struct {
	Amount   int64         `json:"amount"`
	Frauds   int64         `json:"frauds"`
	Merchant MerchantScore `json:"merchant"`
}

// Score is the model's output for a transaction, from 0 to 100.
type Score struct {
	Score int64 `json:"score"`
}

// Alert is a record of the topic alerts. It includes the features that caused it.
type Alert struct {
	Transaction
	Frauds        int64  `json:"frauds"`
	MerchantScore int64  `json:"merchant_score"`
	MerchantError string `json:"merchant_error,omitempty"`
	Score         int64  `json:"score"`
}

// Messages are distinguished by type name. A message that needs only its address has an empty value.
var (
	transactionType   = weir.AsJSON[Transaction]("com.example/Transaction")
	confirmFraudType  = weir.AsJSON[struct{}]("com.example/ConfirmFraud")
	expireFraudType   = weir.AsJSON[struct{}]("com.example/ExpireFraud")
	countFraudsType   = weir.AsJSON[struct{}]("com.example/CountFrauds")
	fraudCountType    = weir.AsJSON[FraudCount]("com.example/FraudCount")
	scoreMerchantType = weir.AsJSON[struct{}]("com.example/ScoreMerchant")
	expireScoreType   = weir.AsJSON[struct{}]("com.example/ExpireScore")
	merchantScoreType = weir.AsJSON[MerchantScore]("com.example/MerchantScore")
	featuresType      = weir.AsJSON[Features]("com.example/Features")
	scoreType         = weir.AsJSON[Score]("com.example/Score")
	alertType         = weir.AsJSON[Alert]("com.example/Alert")
)
