import { backupRoutes, type BackupServices } from './http/backupRoute.ts'
import { consumerRoutes } from './http/consumerRoutes.ts'
import { memberRoutes, type MemberServices } from './http/memberRoutes.ts'
import { pageRoutes, type PageServices } from './http/pageRoutes.ts'
import { sealRoute } from './http/sealRoute.ts'
import { stateRoutes } from './http/stateRoutes.ts'
import { statusRoutes, type StatusServices } from './http/statusRoutes.ts'
import { votersRoute } from './membership/votersRoute.ts'
import { debugRoutes, type DebugServices } from './monitoring/debugRoutes.ts'
import { metricsRoutes, type MetricsServices } from './monitoring/metricsRoute.ts'
import { overviewRoutes, type OverviewServices } from './overview/routes.ts'
import type { Routes } from './http/routes.ts'

export type NodeServices = StatusServices & MemberServices & BackupServices

/** Routes that ask the node, or act on it. */
export const nodeRoutes = (services: NodeServices): Routes => ({
  ...statusRoutes(services),
  ...memberRoutes(services),
  ...votersRoute(services),
  ...stateRoutes(services),
  ...sealRoute(services),
  ...consumerRoutes(services),
  ...backupRoutes(services),
})

export type MonitoringServices = MetricsServices & DebugServices & OverviewServices & PageServices

/** Routes that show what a server has recorded. */
export const monitoringRoutes = (services: MonitoringServices): Routes => ({
  ...metricsRoutes(services),
  ...debugRoutes(services),
  ...overviewRoutes(services),
  ...pageRoutes(services),
})
