package metrics

import "github.com/prometheus/client_golang/prometheus"

// Memory describes the memory budget of a process, in bytes.
type Memory struct {
	ProcessLimit int64
	Budget       Reservation
	Namespaces   map[string]NamespaceMemory
}

// Reservation is the reserved memory and the limit of an account.
type Reservation struct{ Used, Limit int64 }

// NamespaceMemory describes the accounts of a namespace.
type NamespaceMemory struct {
	Reservation
	Queries   int64
	Pipelines map[string]Reservation
}

func (m *Memory) collect(out chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, v int64, labels ...string) {
		out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(v), labels...)
	}
	gauge(memoryLimit, m.ProcessLimit)
	gauge(memoryBudget, m.Budget.Limit)
	gauge(memoryReserved, m.Budget.Used)
	for namespace, n := range m.Namespaces {
		gauge(namespaceMemory, n.Used, namespace)
		gauge(namespaceShare, n.Limit, namespace)
		gauge(queryMemory, n.Queries, namespace)
		for name, p := range n.Pipelines {
			gauge(pipelineMemory, p.Used, namespace, name)
			gauge(pipelineShare, p.Limit, namespace, name)
		}
	}
}
