package nexmark

import (
	"math"
	"math/bits"
	"strconv"
	"sync"
)

// The kinds of events. Their numbers are the values of event_type in the events table.
const (
	person = iota
	auction
	bid
	kinds
)

// In each cycle of 50 events, the first is a person, the next three are auctions, and the rest are bids.
const (
	cycle          = 50
	auctionsACycle = 3
)

const (
	baseMillis   = 1436918400000 // 2015-07-15T00:00:00Z
	firstID      = 1000
	idsAhead     = 10   // how far a reference may be ahead of the existing IDs
	peopleActive = 1000 // the number of people who bid and sell
	auctionsOpen = 100
	auctionsLate = 1666 // the average number of events until an auction ends
)

func kindOf(k uint64) int {
	switch off := k % cycle; {
	case off == 0:
		return person
	case off <= auctionsACycle:
		return auction
	}
	return bid
}

// maker generates each event from its number alone. It generates only the requested columns, and those that precede them in the order of
// the random draws.
type maker struct {
	random
	rate   uint64
	now    int64         // the time of the event, in milliseconds
	want   [kinds]uint16 // a bit for each column of the kind's table
	ints   [maxColumns]int64
	texts  [maxColumns][]byte
	buffer []byte
}

// millis returns the time of an event.
func (m *maker) millis(k uint64) int64 { return baseMillis + int64(k*1000/m.rate) }

// make generates an event. It sets now, and fills ints and texts in the order of the table's columns.
func (m *maker) make(k uint64, kind int) {
	m.state, m.buffer, m.now = k, m.buffer[:0], m.millis(k)
	epoch := int64(k / cycle)
	switch kind {
	case person:
		m.person(epoch)
	case auction:
		m.auction(k, epoch, epoch*auctionsACycle+int64(k%cycle)-1)
	default:
		m.bid(epoch, epoch*auctionsACycle+auctionsACycle-1)
	}
}

func (m *maker) person(last int64) {
	m.ints[personID], m.ints[personTime] = firstID+last, m.now*1000
	if m.want[person]&^(1<<personID|1<<personTime) == 0 {
		return
	}
	at := m.begin()
	m.add(firstNames[m.below(int32(len(firstNames)))])
	m.add(" ")
	m.add(lastNames[m.below(int32(len(lastNames)))])
	m.end(personName, at)
	at = m.begin()
	m.text(7, ' ')
	m.add("@")
	m.text(5, ' ')
	m.add(".com")
	m.end(personEmail, at)
	at = m.begin()
	for i := range 4 {
		if i > 0 {
			m.add(" ")
		}
		n := m.below(10_000)
		m.buffer = append(m.buffer, byte('0'+n/1000), byte('0'+n/100%10), byte('0'+n/10%10), byte('0'+n%10))
	}
	m.end(personCard, at)
	m.texts[personCity] = cities[m.below(int32(len(cities)))]
	m.texts[personState] = states[m.below(int32(len(states)))]
	if m.want[person]&(1<<personExtra) != 0 {
		m.extra(personExtra, 8+len(m.texts[personName])+len(m.texts[personEmail])+len(m.texts[personCard])+len(m.texts[personCity])+len(m.texts[personState]), 200)
	}
}

func (m *maker) auction(k uint64, lastPerson, id int64) {
	m.ints[auctionID], m.ints[auctionTime] = firstID+id, m.now*1000
	want := m.want[auction] &^ (1<<auctionID | 1<<auctionTime)
	if want == 0 {
		return
	}
	seller := lastPerson / 100 * 100
	if m.below(4) == 0 {
		seller = m.anyone(lastPerson)
	}
	m.ints[auctionSeller] = firstID + seller
	m.ints[auctionCategory] = 10 + int64(m.below(5))
	if want&^(1<<auctionSeller|1<<auctionCategory) == 0 {
		return
	}
	if want&(1<<auctionInitial|1<<auctionReserve) != 0 {
		m.ints[auctionInitial] = m.price()
	} else {
		m.skip(1)
	}
	horizon := m.millis(k+auctionsLate) - m.now
	m.ints[auctionExpires] = (m.now + 1 + int64(m.below(int32(max(2*horizon, 1))))) * 1000
	if want&(1<<auctionItem|1<<auctionDescription|1<<auctionReserve|1<<auctionExtra) == 0 {
		return
	}
	at := m.begin()
	m.text(20, ' ')
	m.end(auctionItem, at)
	at = m.begin()
	m.text(100, ' ')
	m.end(auctionDescription, at)
	if want&(1<<auctionReserve) != 0 {
		m.ints[auctionReserve] = m.ints[auctionInitial] + m.price()
	} else {
		m.skip(1)
	}
	if want&(1<<auctionExtra) != 0 {
		m.extra(auctionExtra, 48+len(m.texts[auctionItem])+len(m.texts[auctionDescription]), 500)
	}
}

func (m *maker) bid(lastPerson, lastAuction int64) {
	want := m.want[bid]
	m.ints[bidTime] = m.now * 1000
	if want&^(1<<bidTime) == 0 {
		return
	}
	on := lastAuction / 100 * 100
	if m.below(2) == 0 {
		least := max(lastAuction-auctionsOpen, 0)
		on = least + int64(m.below(int32(lastAuction-least+idsAhead+1)))
	}
	bidder := lastPerson/100*100 + 1
	if m.below(4) == 0 {
		bidder = m.anyone(lastPerson)
	}
	m.ints[bidAuction], m.ints[bidBidder] = firstID+on, firstID+bidder
	if want&^(1<<bidTime|1<<bidAuction|1<<bidBidder) == 0 {
		return
	}
	if want&(1<<bidPrice) != 0 {
		m.ints[bidPrice] = m.price()
	} else {
		m.skip(1)
	}
	if want&(1<<bidChannel|1<<bidURL|1<<bidExtra) == 0 {
		return
	}
	all := channels()
	var c *channel
	if m.below(2) > 0 {
		c = &all.hot[m.below(int32(len(all.hot)))]
	} else {
		c = &all.others[m.below(int32(len(all.others)))]
	}
	m.texts[bidChannel], m.texts[bidURL] = c.name, c.url
	if want&(1<<bidExtra) != 0 {
		m.extra(bidExtra, 32, 100)
	}
}

// anyone draws a person who is active or is about to be created.
func (m *maker) anyone(last int64) int64 {
	people := last + 1
	active := min(people, peopleActive)
	return people - active + int64(m.below(int32(active+idsAhead)))
}

// begin returns the buffer offset at which a string starts. end assigns the string to its column.
func (m *maker) begin() int { return len(m.buffer) }

func (m *maker) end(column, at int) { m.texts[column] = m.buffer[at:len(m.buffer):len(m.buffer)] }

func (m *maker) add(s string) { m.buffer = append(m.buffer, s...) }

// text draws 3 to most-1 characters: a to z or, with a probability of 1 in 13, the word separator. Spaces are trimmed at both ends.
func (m *maker) text(most int32, between byte) {
	at := len(m.buffer)
	for range 3 + m.below(most-3) {
		c := between
		if !m.blank() {
			c = m.letter()
		}
		if c == ' ' && len(m.buffer) == at {
			continue
		}
		m.buffer = append(m.buffer, c)
	}
	for len(m.buffer) > at && m.buffer[len(m.buffer)-1] == ' ' {
		m.buffer = m.buffer[:len(m.buffer)-1]
	}
}

// extra pads an event so that it has the given size on average.
func (m *maker) extra(column, have, average int) {
	d := average - have
	delta := int(math.Floor(float64(0.2*float64(d)) + 0.5))
	n := d - delta
	if delta > 0 {
		n += int(m.below(int32(2 * delta)))
	}
	at := m.begin()
	for range n {
		m.buffer = append(m.buffer, m.letter())
	}
	m.end(column, at)
}

// channel is where a bid came from.
type channel struct{ name, url []byte }

type channelTable struct {
	hot    [4]channel
	others [10_000]channel
}

// channels are generated once, each from its own seed.
var channels = sync.OnceValue(func() *channelTable {
	t := new(channelTable)
	for i, name := range []string{"Google", "Facebook", "Baidu", "Apple"} {
		m := maker{random: random{1<<41 + uint64(i)}}
		t.hot[i] = channel{[]byte(name), m.url()}
	}
	for i := range t.others {
		m := maker{random: random{1<<40 + uint64(i)}}
		url := m.url()
		if m.below(10) != 0 {
			id := int32(bits.Reverse32(uint32(i)))
			if id < 0 {
				id = -id // the minimum integer has no positive counterpart and stays negative
			}
			url = strconv.AppendInt(append(url, "&channel_id="...), int64(id), 10)
		}
		t.others[i] = channel{strconv.AppendInt([]byte("channel-"), int64(i), 10), url}
	}
	return t
})

func (m *maker) url() []byte {
	m.add("https://www.nexmark.com")
	for range 3 {
		m.add("/")
		m.text(5, '_')
	}
	m.add("/item.htm?query=1")
	return m.buffer
}

var (
	firstNames = []string{"Peter", "Paul", "Luke", "John", "Saul", "Vicky", "Kate", "Julie", "Sarah", "Deiter", "Walter"}
	lastNames  = []string{"Shultz", "Abrams", "Spencer", "White", "Bartels", "Walton", "Smith", "Jones", "Noris"}
	cities     = words("Phoenix", "Los Angeles", "San Francisco", "Boise", "Portland", "Bend", "Redmond", "Seattle", "Kent", "Cheyenne")
	states     = words("AZ", "CA", "ID", "OR", "WA", "WY")
)

func words(texts ...string) [][]byte {
	out := make([][]byte, len(texts))
	for i, t := range texts {
		out[i] = []byte(t)
	}
	return out
}
