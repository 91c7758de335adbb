package nexmark

import (
	"github.com/weirstream/weir/abi/schema"
)

// The columns of the tables, in their order.
const (
	personID = iota
	personName
	personEmail
	personCard
	personCity
	personState
	personTime
	personExtra
)

const (
	auctionID = iota
	auctionItem
	auctionDescription
	auctionInitial
	auctionReserve
	auctionTime
	auctionExpires
	auctionSeller
	auctionCategory
	auctionExtra
	maxColumns
)

const (
	bidAuction = iota
	bidBidder
	bidPrice
	bidChannel
	bidURL
	bidTime
	bidExtra
)

// tables are the columns of persons, auctions and bids. Times are microseconds.
var tables = [kinds]*schema.Schema{
	schema.MustParse("id:int64,name:utf8,emailAddress:utf8,creditCard:utf8,city:utf8,state:utf8,dateTime:timestamp,extra:utf8"),
	schema.MustParse("id:int64,itemName:utf8,description:utf8,initialBid:int64,reserve:int64,dateTime:timestamp,expires:timestamp,seller:int64,category:int64,extra:utf8"),
	schema.MustParse("auction:int64,bidder:int64,price:int64,channel:utf8,url:utf8,dateTime:timestamp,extra:utf8"),
}

var tableNames = [kinds]string{"person", "auction", "bid"}

// The columns of the events table in addition to person, auction and bid, each of which is NULL for events of the other
// kinds.
const (
	eventType = "event_type"
	eventTime = "dateTime"
)

var events = schema.MustParse(eventType + ":int32,person:struct<" + tables[person].String() + ">?,auction:struct<" + tables[auction].String() +
	">?,bid:struct<" + tables[bid].String() + ">?," + eventTime + ":timestamp")

// wanted is a requested column of the table, or a field of a struct in the events table.
type wanted struct {
	column int // the index in the table, or one of the negative indexes below
	text   bool
}

// Negative indexes for the columns of the events table that do not belong to the person, auction or bid table.
const (
	typeOfEvent = -1 - iota
	timeOfEvent
)

// choose finds the requested columns in a table.
func choose(table *schema.Schema, columns []schema.Field) (out []wanted, mask uint16, err error) {
	for _, f := range columns {
		i := table.Index(f.Name)
		if i < 0 {
			return nil, 0, unknown(f.Name, table)
		}
		if err := fits(f, table.Fields[i].Type.Kind); err != nil {
			return nil, 0, err
		}
		out = append(out, wanted{i, f.Type.Kind == schema.Utf8})
		mask |= 1 << i
	}
	return out, mask, nil
}

func unknown(name string, table *schema.Schema) error {
	return spec.Fault("table", "unknown column %q: the columns are %v", name, table.Names())
}

// fits returns an error unless a column can be read as a type. Event times are in UTC, so a timestamp without a time zone has the same
// microseconds.
func fits(f schema.Field, want schema.Kind) error {
	if f.Type.Kind == want || want == schema.Timestamp && f.Type.Kind == schema.DateTime {
		return nil
	}
	return spec.Fault("table", "column %s must have type %s, not %s", f.Name, want, f.Type.Kind)
}
