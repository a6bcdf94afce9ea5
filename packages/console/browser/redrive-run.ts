// Runs a redrive (a copy of selected records to another topic) as a series of short requests. Its cursor is kept in
// localStorage, so that it can resume after a page reload.
import type { RecordPosition, RedriveBody, RedriveLine, RedriveProgress } from '../src/records/record-json.ts'
import { ResponseError, request, requestErrorOf } from './broker.ts'
import { linesOf } from './record-stream.ts'

/** The duration of one request. The Stop button takes effect between requests, so that the count is exact. */
const REQUEST_DURATION_MS = 2_000

export interface Run {
  /** The query parameters of the redrive requests, including the target topic `to`. */
  readonly parameters: string
  /**
   * `counting` and `counted` are the phases of a dry run. After an interruption, a dry run also determines which
   * records were already written.
   */
  readonly phase: 'counting' | 'counted' | 'sending' | 'stopped' | 'done'
  /** The position from which the redrive resumes. Null until the broker has planned the redrive. */
  readonly cursor: string | null
  /** A write request has been sent. */
  readonly isStarted: boolean
  /** Records that the last dry run found still to be sent. */
  readonly remaining: number
  readonly progress: RedriveProgress | null
  /** The connection ended during a write request, so more records may have been written than `progress` has. */
  readonly isInterrupted: boolean
  readonly problem: ResponseError | null
}

export interface RunControl {
  readonly signal: AbortSignal
  readonly isStopping: () => boolean
  readonly onProgress: (run: Run) => void
}

export function newRun(parameters: string, cursor: string | null = null): Run {
  const isStarted = cursor !== null
  return {
    parameters,
    cursor,
    isStarted,
    phase: 'counting',
    remaining: 0,
    progress: null,
    isInterrupted: false,
    problem: null
  }
}

/** The unfinished redrive of a topic in this browser. */
export function savedRun(topic: string): Run | null {
  const storedRun = JSON.parse(localStorage.getItem(storageKey(topic)) ?? 'null') as Pick<
    Run,
    'parameters' | 'cursor'
  > | null
  return storedRun === null ? null : newRun(storedRun.parameters, storedRun.cursor)
}

export function forgetRun(topic: string): void {
  localStorage.removeItem(storageKey(topic))
}

export async function countRecords(initialRun: Run, { signal, isStopping, onProgress }: RunControl): Promise<void> {
  let run: Run = { ...initialRun, phase: 'counting', remaining: 0, isInterrupted: false, problem: null }
  let { cursor } = run
  onProgress(run)
  try {
    for (let isAll = false; !isAll;) {
      if (isStopping()) return onProgress({ ...run, phase: 'stopped' })
      const previousCount = run.remaining
      const body = { durationMs: REQUEST_DURATION_MS, ...(cursor !== null && { cursor }) }
      for await (const line of progressOf(`${run.parameters}&dry=1`, body, signal)) {
        ;({ cursor, isAll } = line)
        // Keep the dry run's first cursor, so that the redrive sends from the position at which counting began.
        run = { ...run, cursor: run.cursor ?? cursor, remaining: previousCount + line.sent, progress: line }
        onProgress(run)
      }
    }
    onProgress({ ...run, phase: 'counted' })
  } catch (error) {
    onProgress({ ...run, phase: 'stopped', problem: requestErrorOf(error) })
  }
}

export async function sendRecords(
  initialRun: Run,
  { rate, skip }: { readonly rate: string; readonly skip: RecordPosition | null },
  { signal, isStopping, onProgress }: RunControl
): Promise<void> {
  const { parameters } = initialRun
  const topic = new URLSearchParams(parameters).get('topic') ?? ''
  let run: Run = { ...initialRun, phase: 'sending', isStarted: true, isInterrupted: false, problem: null }
  const save = (): void => localStorage.setItem(storageKey(topic), JSON.stringify({ parameters, cursor: run.cursor }))
  onProgress(run)
  try {
    save()
    for (let isAll = false; !isAll;) {
      if (isStopping()) return onProgress({ ...run, phase: 'stopped' })
      const body = { cursor: run.cursor ?? '', durationMs: REQUEST_DURATION_MS, ...(skip !== null && { skip }) }
      for await (const line of progressOf(`${parameters}&rate=${rate}&dry=0`, body, signal)) {
        isAll = line.isAll
        run = { ...run, cursor: line.cursor, progress: line }
        save()
        onProgress(run)
      }
    }
    forgetRun(topic)
    onProgress({ ...run, phase: 'done' })
  } catch (error) {
    onProgress({
      ...run,
      phase: 'stopped',
      isInterrupted: !(error instanceof ResponseError),
      problem: requestErrorOf(error)
    })
  }
}

async function* progressOf(
  parameters: string,
  body: RedriveBody,
  signal: AbortSignal
): AsyncGenerator<RedriveProgress, void> {
  let hasLine = false
  for await (const line of linesOf<RedriveLine>(await request(`redrive?${parameters}`, { signal, body }))) {
    if ('problem' in line) throw new ResponseError(409, line.problem)
    hasLine = true
    yield line
  }
  if (!hasLine) throw new Error('the response is empty')
}

/** The key includes the URL path, because one host may serve several clusters' consoles, which share localStorage. */
function storageKey(topic: string): string {
  return `streambus-redrive ${location.pathname} ${topic}`
}
