// Creates and runs the mirror. Loaded only in a cluster that uses one.
import { inProcessRegistry } from '@streambus/admin'
import { createMirrors } from '../../mirror/mirrors.ts'
import { Sources } from '../../mirror/source.ts'
import type { ContextWith } from './context.ts'
import type { RunningMirrors } from './mirror-loader.ts'
import type { MetadataParts } from './running.ts'

const TICK_MS = 250
/** A tick visits every mirrored partition, so a large mirror handles several metadata changes in one tick. */
const TICK_GAP_MS_PER_PARTITION = 0.05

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
    timer = clock.after(TICK_MS, tick)
    for (const part of parts) part.tick()
    const gapMs = Math.floor(mirrors.copier.partitionCount * TICK_GAP_MS_PER_PARTITION)
    earliestTickMs = clock.monotonicMs() + Math.min(TICK_MS, gapMs)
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
