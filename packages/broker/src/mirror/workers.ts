// Runs the periodic work of each mirror, and collects its problems.
import { AssertionError } from '@streambus/base'
import type { PacedTask } from '@streambus/base/scheduling'
import type { MirrorLink } from '../rpc/mirror/link-shapes.ts'
import type { MirrorProblem } from '../rpc/mirror/status-shapes.ts'
import type { MirrorContext } from './context.ts'

/** Shorter failures of a task, such as a failover of either cluster, need no operator. */
const FAILURE_GRACE_MS = 30_000

/** Does one kind of work for one mirror on this broker. */
export interface Worker {
  /** Called soon after a metadata change, and at least once a second. */
  tick(link: MirrorLink): void
  problems?(link: MirrorLink): readonly MirrorProblem[]
  stop?(): void
}

/** Keeps one worker for each mirror for which `isNeeded` holds. */
export class Workers<W extends Worker = Worker> {
  readonly #image: MirrorContext['image']
  readonly #create: (link: MirrorLink) => W
  readonly #isNeeded: (link: MirrorLink) => boolean
  readonly byName: Map<string, W> = new Map()

  constructor(
    { image }: Pick<MirrorContext, 'image'>,
    create: (link: MirrorLink) => W,
    isNeeded: (link: MirrorLink) => boolean = () => true
  ) {
    this.#image = image
    this.#create = create
    this.#isNeeded = isNeeded
  }

  /** Creates the worker if a request needs it before the next tick. */
  of(link: MirrorLink): W {
    const worker = this.byName.get(link.name) ?? this.#create(link)
    this.byName.set(link.name, worker)
    return worker
  }

  tick(): void {
    const links = [...this.#image.mirrors.links.values()].filter(this.#isNeeded)
    this.stop(links)
    for (const link of links) this.of(link).tick(link)
  }

  stop(kept: readonly MirrorLink[] = []): void {
    for (const [name, worker] of this.byName) {
      if (kept.some(link => link.name === name)) continue
      this.byName.delete(name)
      worker.stop?.()
    }
  }
}

/** Returns a function to call on each tick. It starts the work if `intervalMs` has passed since the last run ended. */
export function paced({ tasks }: Pick<MirrorContext, 'tasks'>, intervalMs: number): PacedTask {
  return tasks.paced({ name: 'mirror', isCritical: true, intervalMs })
}

export interface Task {
  /** The time from the end of a run to the start of the next. */
  readonly intervalMs: number
  readonly run: (link: MirrorLink) => Promise<readonly MirrorProblem[]>
  /** Replaces the problems of the last successful run, if the task keeps failing. */
  readonly failure: (error: unknown) => readonly MirrorProblem[]
}

/** A worker that repeats each task independently. The source can cause any error but a failed assertion. */
export function repeating(
  context: Pick<MirrorContext, 'clock' | 'tasks'>,
  tasks: readonly Task[]
): Required<Omit<Worker, 'stop'>> {
  const { clock } = context
  const problems = tasks.map((): readonly MirrorProblem[] => [])
  const ticks = tasks.map(({ intervalMs, run, failure }, index) => {
    const startIfDue = paced(context, intervalMs)
    let failingSinceMs: number | null = null
    return (link: MirrorLink): void =>
      startIfDue(async () => {
        failingSinceMs ??= clock.monotonicMs()
        const reportAtMs = failingSinceMs + FAILURE_GRACE_MS
        try {
          problems[index] = await run(link)
          failingSinceMs = null
        } catch (error) {
          if (error instanceof AssertionError) throw error
          if (clock.monotonicMs() >= reportAtMs) problems[index] = failure(error)
        }
      })
  })
  return {
    tick(link) {
      for (const tick of ticks) tick(link)
    },
    problems: () => problems.flat()
  }
}
