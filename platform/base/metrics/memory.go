package metrics

import "github.com/prometheus/client_golang/prometheus"

var (
	namespaceLabels = []string{"namespace"}

	memoryLimit     = desc("weir_memory_limit_bytes", "Memory limit of the process.", nil)
	memoryBudget    = desc("weir_memory_budget_bytes", "Part of the memory limit that pipelines and queries can reserve.", nil)
	memoryReserved  = desc("weir_memory_reserved_bytes", "Memory that is reserved from the budget.", nil)
	namespaceMemory = desc("weir_namespace_memory_reserved_bytes", "Memory that a namespace has reserved in this process.", namespaceLabels)
	namespaceShare  = desc("weir_namespace_memory_limit_bytes", "Most memory that a namespace could reserve now in this process.", namespaceLabels)
	queryMemory     = desc("weir_query_memory_reserved_bytes", "Memory that the ad hoc queries of a namespace have reserved in this process.", namespaceLabels)
	pipelineMemory  = desc("weir_pipeline_memory_reserved_bytes", "Memory that a pipeline has reserved in this process.", pipelineLabels)
	pipelineShare   = desc("weir_pipeline_memory_limit_bytes", "Most memory that a pipeline could reserve now in this process.", pipelineLabels)
)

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
