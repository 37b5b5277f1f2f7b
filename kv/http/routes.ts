import { jobRoutes } from '../../extensions/admin/coordination/routes.ts'
import { backupRoutes } from '../../extensions/admin/http/backupRoute.ts'
import { VERSION } from '../../extensions/admin/version.ts'
import { routesOf, type Routes } from '../../extensions/admin/http/routes.ts'
import { listKeys, put, read, remove } from './keyRoutes.ts'
import type { KeyServices } from './service.ts'
import { watchKeys } from './watchRoute.ts'

/** The routes of the store's machine: its keys, its jobs and its form of backups. */
export const storeRoutes = (services: KeyServices & { readonly cluster: string }): Routes => ({
  ...jobRoutes(services),
  ...backupRoutes({ node: services.node, store: { cluster: services.cluster, version: VERSION } }),
  ...routesOf(services, {
    '/kv': { GET: listKeys },
    '/kv/': { GET: read, PUT: put, DELETE: remove },
    '/watch': { GET: watchKeys },
  }),
})
