// Creates and runs the mirror. Loaded only in a cluster that uses one.

import { inProcessRegistry } from '@streambus/admin'
import type { SchemaService } from '../../http/schema-registry/schema-service.ts'
import { createMirrors } from '../../mirror/mirrors.ts'
import { Sources } from '../../mirror/source.ts'
import type { BrokerContext } from './context.ts'
import type { RunningMirrors } from './mirror-loader.ts'
import type { Needs } from './running.ts'

const TICK_MS = 250
/** A tick visits every mirrored partition, so a large mirror pauses between ticks, even if the metadata changes. */
const TICK_PAUSE = { msPerPartition: 0.15, msMax: 1_000 }

type MirrorNeeds = Needs<
  'controller' | 'isActiveController' | 'settingsOf' | 'peers' | 'partitions' | 'coordinators' | 'data'
>

export function startMirrors(context: BrokerContext, needs: MirrorNeeds, schemas: SchemaService): RunningMirrors {
  const { nodeId, disk, prng, settings } = context
  const { dialSource } = context.options
  const { controller, isActiveController, settingsOf, peers, partitions, coordinators, data } = needs
  const { clock } = peers
  const log = context.log.named('mirror')
  const { image } = controller
  const sources = new Sources({ clock, disk, image, settings, ...(dialSource && { dialSource }) })
  const mirrors = createMirrors({
    nodeId,
    prng,
    settings,
    settingsOf,
    controller,
    isActiveController,
    partitions,
    coordinators,
    data,
    peers,
    clock,
    tasks: context.tasks,
    log,
    image,
    source: link => sources.clientOf(link),
    sourceUser: link => sources.userOf(link),
    sourceRegistry: link => sources.registryOf(link),
    registry: inProcessRegistry(request => schemas.route.handle(request))
  })
  const parts = [...mirrors.workers, sources]
  let pauseMs = 0
  let earliestTickMs = 0
  const intervalMs = (): number => Math.max(TICK_MS, pauseMs)
  const task = context.tasks.repeat(
    { name: 'mirror', isCritical: true, intervalMs, isFixedRate: true, firstDelayMs: 0 },
    () => {
      pauseMs = Math.min(TICK_PAUSE.msMax, Math.floor(mirrors.copier.partitionCount * TICK_PAUSE.msPerPartition))
      earliestTickMs = clock.monotonicMs() + pauseMs
      for (const part of parts) part.tick()
    }
  )
  return {
    mirrors,
    tickSoon: () => task.runAfter(Math.max(0, earliestTickMs - clock.monotonicMs())),
    stop() {
      task.stop()
      for (const part of [...parts, mirrors.promoter]) part.stop()
    }
  }
}
