package e2e

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strings"
)

// Networks lie in 198.18.0.0/15, which is set aside for tests of networks: 512 of 254 hosts.
const (
	networks = 512
	// clientHost and objectHost are both of the process that tests: plain clients
	// and the API are spoken to from the one, the store of objects answers at the
	// other, so that either can be cut by itself.
	clientHost, objectHost, firstHost = 1, 2, 10
)

// Network is a switch with hosts on it, each in a Linux network namespace of its
// own. What one of them sends to another can be dropped on the way, without a
// word to either, as a broken switch or a firewall does.
type Network struct {
	name   string // of the switch's namespace, and what others begin with
	prefix string // of all addresses
	hosts  []string
}

// NetworkMissing says what this machine lacks for networks; empty: nothing.
func NetworkMissing() string {
	if runtime.GOOS != "linux" || os.Geteuid() != 0 {
		return "network namespaces need Linux and root"
	}
	for _, tool := range []string{"ip", "nft"} {
		if _, err := exec.LookPath(tool); err != nil {
			return tool + " is missing: install iproute2 and nftables"
		}
	}
	return ""
}

// NewNetwork makes a network with nobody on it but this process.
func NewNetwork() (*Network, error) {
	if missing := NetworkMissing(); missing != "" {
		return nil, errors.New(missing)
	}
	n := &Network{name: fmt.Sprintf("weir%d", os.Getpid())}
	var err error
	if n.prefix, err = freePrefix(os.Getpid()); err != nil {
		return nil, err
	}
	err = commands(
		"ip netns add "+n.name,
		"ip -n "+n.name+" link add switch type bridge",
		"ip -n "+n.name+" link set switch up",
		"ip link add "+n.name+" type veth peer name clients netns "+n.name,
		"ip -n "+n.name+" link set clients master switch up",
		"ip address add "+n.Address(clientHost)+"/24 dev "+n.name,
		"ip address add "+n.Address(objectHost)+"/24 dev "+n.name,
		"ip link set "+n.name+" up",
		"ip netns exec "+n.name+" nft add table bridge weir",
		"ip netns exec "+n.name+" nft add set bridge weir cut { type ipv4_addr . ipv4_addr ; }",
		"ip netns exec "+n.name+" nft add chain bridge weir forward { type filter hook forward priority 0 ; }",
		"ip netns exec "+n.name+" nft add rule bridge weir forward ip saddr . ip daddr @cut drop",
	)
	if err != nil {
		return nil, errors.Join(err, n.Close())
	}
	return n, nil
}

// freePrefix finds a network that no interface of this machine is in.
func freePrefix(seed int) (string, error) {
	taken, err := net.InterfaceAddrs()
	if err != nil {
		return "", err
	}
	for i := range networks {
		k := (seed + i) % networks
		prefix := fmt.Sprintf("198.%d.%d.", 18+k/256, k%256)
		free := true
		for _, a := range taken {
			free = free && !strings.HasPrefix(a.String(), prefix)
		}
		if free {
			return prefix, nil
		}
	}
	return "", fmt.Errorf("all %d test networks are in use; ip link lists them as weir followed by a process ID", networks)
}

// Address is that of a host by its number.
func (n *Network) Address(host int) string { return n.prefix + fmt.Sprint(host) }

// Host adds a host and gives its address and the command by which a process
// starts there: the process keeps its id.
func (n *Network) Host(name string) (address string, command []string, err error) {
	space := n.name + "-" + name
	number := firstHost + len(n.hosts)
	n.hosts = append(n.hosts, space)
	address = n.Address(number)
	port := fmt.Sprintf("port%d", number)
	return address, []string{"ip", "netns", "exec", space}, commands(
		"ip netns add "+space,
		"ip -n "+n.name+" link add "+port+" type veth peer name eth0 netns "+space,
		"ip -n "+n.name+" link set "+port+" master switch up",
		"ip -n "+space+" address add "+address+"/24 dev eth0",
		"ip -n "+space+" link set lo up",
		"ip -n "+space+" link set eth0 up",
	)
}

// Cut drops from now on what goes between any of these and any of those addresses.
func (n *Network) Cut(these, those []string) error {
	var pairs []string
	for _, a := range these {
		for _, b := range those {
			if a != b {
				pairs = append(pairs, a+" . "+b, b+" . "+a)
			}
		}
	}
	return commands("ip netns exec " + n.name + " nft add element bridge weir cut { " + strings.Join(pairs, " , ") + " }")
}

// Mend lets everything through again.
func (n *Network) Mend() error {
	return commands("ip netns exec " + n.name + " nft flush set bridge weir cut")
}

// Close takes the network away; no process may be left on it.
func (n *Network) Close() error {
	errs := []error{commands("ip link delete " + n.name)}
	for _, space := range append(n.hosts, n.name) {
		errs = append(errs, commands("ip netns delete "+space))
	}
	return errors.Join(errs...)
}

// commands runs one after the other, until one fails.
func commands(lines ...string) error {
	for _, line := range lines {
		words := strings.Fields(line)
		if out, err := exec.Command(words[0], words[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w: %s", line, err, strings.TrimSpace(string(out)))
		}
	}
	return nil
}
