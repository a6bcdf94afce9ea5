// Creates and runs the mirror. Loaded only in a cluster that uses one.
import { inProcessRegistry } from '@streambus/admin'
import { createMirrors } from '../../mirror/mirrors.ts'
import { Sources } from '../../mirror/source.ts'
import type { ContextWith } from './context.ts'
import type { RunningMirrors } from './mirror-loader.ts'
import type { MetadataParts } from './running.ts'

const TICK_MS = 250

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
    sourceRegistry: link => sources.registryOf(link),
    registry: inProcessRegistry(request => options.schemas.route.handle(request))
  })
  const parts = [...mirrors.workers, sources]
  const tick = (): void => {
    timer = clock.after(TICK_MS, tick)
    for (const part of parts) part.tick()
  }
  let timer = clock.after(0, tick)
  return {
    mirrors,
    tickSoon() {
      timer.cancel()
      timer = clock.after(0, tick)
    },
    stop() {
      timer.cancel()
      for (const part of [...parts, mirrors.promoter]) part.stop()
    }
  }
}
