// Runs periodic tasks for each mirror while this broker is the active controller, and reports their problems.
import type { MirrorLink } from '../rpc/mirror/link-shapes.ts'
import type { MirrorProblem } from '../rpc/mirror/status-shapes.ts'
import type { MirrorContext, MirrorPart } from './context.ts'

export interface ControllerTask {
  /** See `MirrorContext.report`. */
  readonly reporter: string
  /** The time from the end of a run to the start of the next. */
  readonly intervalMs: number
  readonly run: (link: MirrorLink) => Promise<readonly MirrorProblem[]>
}

interface ScheduledTask extends ControllerTask {
  /** Infinity while the task runs. */
  dueMs: number
}

export class ControllerTasks implements MirrorPart {
  readonly #context: MirrorContext
  readonly #appliesTo: (link: MirrorLink) => boolean
  readonly #createTasks: () => readonly ControllerTask[]
  /** By mirror name. */
  readonly #tasks = new Map<string, readonly ScheduledTask[]>()

  constructor(
    context: MirrorContext,
    appliesTo: (link: MirrorLink) => boolean,
    createTasks: () => readonly ControllerTask[]
  ) {
    this.#context = context
    this.#appliesTo = appliesTo
    this.#createTasks = createTasks
  }

  tick(): void {
    const { image, clock, isActiveController, report } = this.#context
    const links = isActiveController() ? [...image.mirrors.links.values()].filter(this.#appliesTo) : []
    for (const [name, tasks] of this.#tasks) {
      if (links.some(link => link.name === name)) continue
      this.#tasks.delete(name)
      for (const { reporter } of tasks) report(name, reporter, [])
    }
    const nowMs = clock.monotonicMs()
    for (const link of links) {
      const tasks = this.#tasks.get(link.name) ?? this.#createTasks().map(task => ({ ...task, dueMs: nowMs }))
      this.#tasks.set(link.name, tasks)
      for (const task of tasks) if (task.dueMs <= nowMs) void this.#run(task, link)
    }
  }

  stop(): void {
    this.#tasks.clear()
  }

  async #run(task: ScheduledTask, link: MirrorLink): Promise<void> {
    const { clock, report, log } = this.#context
    const isCurrent = (): boolean => this.#tasks.get(link.name)?.includes(task) === true
    task.dueMs = Number.POSITIVE_INFINITY
    try {
      const problems = await task.run(link)
      if (isCurrent()) report(link.name, task.reporter, problems)
    } catch (error) {
      if (isCurrent()) log.error(`the task ${task.reporter} has failed`, { mirror: link.name, err: error as Error })
    }
    task.dueMs = clock.monotonicMs() + task.intervalMs
  }
}
