// Creates and runs the mirror. Loaded only in a cluster that uses one.
import { inProcessRegistry } from '@streambus/admin'
import { createMirrors } from '../../mirror/mirrors.ts'
import { Sources } from '../../mirror/source.ts'
import type { ContextWith } from './context.ts'
import type { RunningMirrors } from './mirror-loader.ts'
import type { MetadataParts } from './running.ts'

const TICK_MS = 250
/** A tick visits every mirrored partition, so a large mirror pauses between ticks, even if the metadata changes. */
const TICK_PAUSE = { msPerPartition: 0.15, msMax: 1_000 }

type MirrorOptions = Omit<
  ContextWith<'peers' | 'partitions' | 'coordinators' | 'data' | 'configs' | 'connector'>,
  'cluster'
> &
  MetadataParts

export function startMirrors(options: MirrorOptions): RunningMirrors {
  const { clock } = options.peers
  const log = options.log.named('mirror')
  const { image } = options.controller
  const sources = new Sources({ ...options, clock, image })
  const mirrors = createMirrors({
    ...options,
    clock,
    log,
    image,
    source: link => sources.clientOf(link),
    sourceUser: link => sources.userOf(link),
    sourceRegistry: link => sources.registryOf(link),
    registry: inProcessRegistry(request => options.schemas.route.handle(request))
  })
  const parts = [...mirrors.workers, sources]
  let earliestTickMs = 0
  const tick = (): void => {
    const pauseMs = Math.min(TICK_PAUSE.msMax, Math.floor(mirrors.copier.partitionCount * TICK_PAUSE.msPerPartition))
    timer = clock.after(Math.max(TICK_MS, pauseMs), tick)
    earliestTickMs = clock.monotonicMs() + pauseMs
    for (const part of parts) part.tick()
  }
  let timer = clock.after(0, tick)
  return {
    mirrors,
    tickSoon() {
      timer.cancel()
      timer = clock.after(Math.max(0, earliestTickMs - clock.monotonicMs()), tick)
    },
    stop() {
      timer.cancel()
      for (const part of [...parts, mirrors.promoter]) part.stop()
    }
  }
}
