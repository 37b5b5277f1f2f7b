import { firstValueFrom } from 'rxjs'
import { PROMETHEUS_TYPE, prometheusText, type Family, type Sample } from 'rxraft/metrics'
import { VERSION } from '../version.ts'
import { sendLarge } from '../http/outflow.ts'
import type { HttpReply } from '../http/replies.ts'
import type { MeasuredLimits } from '../limitUsage.ts'
import type { RequestContext } from '../http/requestContext.ts'
import type { Monitor } from './monitor.ts'
import { routesOf, type Routes } from '../http/routes.ts'
import { spaceAt, type Ending } from './diagnosis.ts'
import type { AnyNode } from '../anyNode.ts'
import { currentStatus } from '../currentStatus.ts'
import { confirmedId } from '../membership/identities.ts'

export interface MetricsServices {
  readonly node: AnyNode
  readonly monitor: Monitor
  /** Directory of the log, if there is one. */
  readonly data?: string | undefined
  readonly certificates?: () => readonly Ending[]
  readonly limits?: MeasuredLimits
  /** The metrics of the machine, for a client that may read the names with this prefix. */
  readonly machineMetrics?: ((prefix?: string) => Promise<Family[]>) | undefined
}

export const metricsRoutes = (services: MetricsServices): Routes =>
  routesOf(services, {
    '/metrics': { GET: (service, call) => sendLarge(call.response, () => scrape(service, call)) },
  })

/** The metrics of the node and of its process, for Prometheus. */
async function scrape(service: MetricsServices, { right }: RequestContext): Promise<HttpReply> {
  const latest = await firstValueFrom(service.monitor.metrics$)
  const ofMachine = (await service.machineMetrics?.(right?.prefix)) ?? []
  const more = [...ofMachine, ...(await ofServer(service)), ...ofLimits(service), ...ofProcess()]
  return {
    status: 200,
    headers: { 'content-type': PROMETHEUS_TYPE },
    body: prometheusText(latest, more),
  }
}

const gauge = (name: string, help: string, value: number | undefined | Sample[]): Family => ({
  name,
  type: 'gauge',
  help,
  samples: Array.isArray(value) ? value : [{ value }],
})

async function ofServer({ node, data, certificates }: MetricsServices): Promise<Family[]> {
  const disk = data === undefined ? null : await spaceAt(data)
  const ends = (certificates?.() ?? []).map(({ ends }) => Date.parse(ends) / 1000)
  const firstEnd = ends.length === 0 ? undefined : Math.min(...ends)
  const labels = { version: VERSION, nodejs: process.versions.node }
  const status = currentStatus(node)
  const identity = confirmedId(status.identity)
  const cluster = identity === undefined ? [] : [{ labels: { identity }, value: 1 }]
  return [
    gauge('rxraft_build_info', 'Versions of this server.', [{ labels, value: 1 }]),
    gauge('rxraft_cluster_info', 'The identity of its cluster.', cluster),
    gauge(
      'rxraft_diverged',
      'Whether its state differs from that of others.',
      status.difference ? 1 : 0,
    ),
    gauge('rxraft_disk_free_bytes', 'Free space of the file system with the log.', disk?.free),
    gauge('rxraft_disk_size_bytes', 'Size of the file system with the log.', disk?.size),
    gauge('rxraft_certificate_expiry_timestamp_seconds', 'End of the first certificate.', firstEnd),
  ]
}

function ofLimits({ limits }: MetricsServices): Family[] {
  const usage = limits?.usage()
  const each = (field: 'used' | 'limit' | 'isFull'): Sample[] =>
    (['memory', 'disk'] as const).flatMap((resource) => {
      const value = usage?.[resource]?.[field]
      return value === undefined ? [] : { labels: { resource }, value: Number(value) }
    })
  const near = usage && [{ labels: { resource: 'memory' }, value: usage.memory.isHigh ? 1 : 0 }]
  return [
    gauge('rxraft_limit_bytes', 'Usage from which the server is full.', each('limit')),
    gauge('rxraft_limit_used_bytes', 'Usage that counts against the limit.', each('used')),
    gauge('rxraft_limit_reached', 'Whether the server is full.', each('isFull')),
    gauge('rxraft_limit_near', 'Whether the server warns that it is short of memory.', near),
  ]
}

/** Has the names that all client libraries of Prometheus use. */
function ofProcess(): Family[] {
  const { user, system } = process.cpuUsage()
  const samples = [{ value: (user + system) / 1e6 }]
  return [
    { name: 'process_cpu_seconds_total', type: 'counter', help: 'Processor time used.', samples },
    gauge('process_resident_memory_bytes', 'Resident memory.', process.memoryUsage.rss()),
    gauge('process_start_time_seconds', 'Start of the process.', performance.timeOrigin / 1000),
  ]
}
