// Creates the admin server of a running broker, with its routes and tokens.

import type { History } from '@streambus/console/history'
import type { OpenPort } from '../../cluster-view/broker-view.ts'
import { isLoopback } from '../../config/listeners.ts'
import type { HttpAddress } from '../../config/load.ts'
import type { AdminResponse } from '../../http/route.ts'
import { adminRoutes } from '../../http/routes/index.ts'
import type { MirrorReader } from '../../http/routes/mirrors.ts'
import type { SchemaService } from '../../http/schema-registry/schema-service.ts'
import { httpSecurity, httpsOf, warnOfOpenAddress } from '../../http/security.ts'
import { AdminServer } from '../../http/server.ts'
import { isOpenPath } from '../../http/users.ts'
import { orphanedTopics } from '../../metadata/mirror-table.ts'
import { WebConsole } from './console.ts'
import type { BrokerContext } from './context.ts'

interface AdminOptions extends BrokerContext {
  readonly ports: () => readonly OpenPort[]
  readonly history: History
  readonly schemas: SchemaService
}

/** Rejects with a message for the operator if the token file or a certificate is unusable. */
export async function createAdminServer(address: HttpAddress, context: AdminOptions): Promise<AdminServer> {
  const log = context.log.named('admin')
  const { tokens, users, accessOf } = httpSecurity('ADMIN', context)
  if (!isLoopback(address.host) && users === null) warnOfOpenAddress(address, tokens, log)
  const heapSnapshotBytesMax = (): number => context.settings()['admin.heap.snapshot.max.bytes']
  const webConsole = new WebConsole(context)
  const page = (acceptEncoding: string | undefined): Promise<AdminResponse> => webConsole.page(acceptEncoding)
  const others = { readMirrors: mirrorReader(context), notifications: context }
  const routes = adminRoutes({ ...context, log, heapSnapshotBytesMax, page, ...others })
  const mounted = [context.schemas.mounted, webConsole.mounted]
  const isMetricsOpen = context.config.values['admin.metrics.open']
  const isOpen = (path: string): boolean => isOpenPath(path, isMetricsOpen)
  const tls = address.isTls ? await httpsOf('ADMIN', { ...context, isOpen }) : null
  return new AdminServer({ ...address, ...context, log, tokens, users, accessOf, isOpen, routes, mounted, tls })
}

function mirrorReader({ running }: BrokerContext): MirrorReader {
  return async includesBlockers => {
    const broker = running()
    if (broker === null || !(await broker.peers.isUpToDate())) return null
    const { image } = broker.controller
    const orphans = orphanedTopics(image)
    if (image.mirrors.links.size === 0) return { mirrors: [], orphans }
    return { mirrors: await (await broker.mirrors.load()).status.list(null, includesBlockers), orphans }
  }
}
