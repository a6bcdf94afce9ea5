// Follows the streamed response of a browse, search or live tail.
import { useEffect, useState } from 'preact/hooks'
import type { Line, PartitionProblem, RecordJson } from '../src/records/record-json.ts'
import { ResponseError, reportUnavailable, request, requestErrorOf, token } from './broker.ts'

export interface Stream {
  /** The records received so far, in display order. */
  readonly records: readonly RecordJson[]
  readonly done: number
  readonly total: number
  /** Records that a live tail has skipped. */
  readonly skipped: number
  readonly isRunning: boolean
  /** The cursor from which to read the remaining records. Null if none remain. */
  readonly nextCursor: string | null
  readonly unavailable: readonly PartitionProblem[]
  readonly undecodable: readonly PartitionProblem[]
  readonly problem: ResponseError | null
}

/** A live tail drops its oldest records beyond this. */
const RECORDS_MAX = 1_000
const UNDECODABLE_MAX = 20
const RETRY_MS = 1_000
/** A longer cursor is sent in the body: nginx limits the request line to 8 KiB. */
const URL_CURSOR_MAX = 2_000
const INITIAL_STREAM: Stream = {
  records: [],
  done: 0,
  total: 0,
  skipped: 0,
  isRunning: true,
  nextCursor: null,
  unavailable: [],
  undecodable: [],
  problem: null
}

export interface StreamHandle extends Stream {
  readonly stop: () => void
  readonly resume: () => void
}

/** Streams records. `query` has the parameters of GET records, where `from=live` selects a live tail. */
export function useRecords(query: URLSearchParams): StreamHandle {
  const isLive = query.get('from') === 'live'
  const text = query.toString()
  const [stream, setStream] = useState(INITIAL_STREAM)
  const [activeRead, setActiveRead] = useState<AbortController | null>(null)
  const read = (from: string): AbortController => {
    const controller = new AbortController()
    setActiveRead(controller)
    const update: Update = next => void (controller.signal.aborted || setStream(next))
    void readStream({ text, from, isLive }, controller.signal, update)
    return controller
  }
  useEffect(() => {
    setStream(INITIAL_STREAM)
    const controller = read(isLive ? 'end' : (query.get('from') ?? ''))
    return () => controller.abort()
  }, [text, token.value])
  useEffect(() => () => activeRead?.abort(), [activeRead])
  return {
    ...stream,
    stop() {
      activeRead?.abort()
      setStream(state => ({ ...state, isRunning: false }))
    },
    resume() {
      setStream(state => ({ ...state, isRunning: true, problem: null }))
      read(stream.nextCursor ?? '')
    }
  }
}

type Update = (next: (before: Stream) => Stream) => void

/** A live tail reconnects with its last cursor. */
async function readStream(
  scan: { readonly text: string; readonly from: string; readonly isLive: boolean },
  abortSignal: AbortSignal,
  update: Update
): Promise<void> {
  let { from } = scan
  do {
    try {
      let hasLine = false
      for await (const line of linesOf<Line>(await requestRecords({ ...scan, from }, abortSignal))) {
        if ('problem' in line) throw new ResponseError(409, line.problem)
        hasLine = true
        from = line.cursor
        update(state => withLine(state, line, scan.isLive))
      }
      if (!hasLine) throw new Error('the response is empty')
    } catch (error) {
      if (abortSignal.aborted) return
      if (error instanceof ResponseError || !scan.isLive)
        return update(state => ({ ...state, isRunning: false, problem: requestErrorOf(error) }))
      reportUnavailable(error)
      await new Promise(resolve => setTimeout(resolve, RETRY_MS))
    }
  } while (scan.isLive && !abortSignal.aborted)
  update(state => ({ ...state, isRunning: false }))
}

function requestRecords(
  { text, from, isLive }: Parameters<typeof readStream>[0],
  signal: AbortSignal
): Promise<Response> {
  const query = new URLSearchParams(text)
  if (isLive) query.set('live', '1')
  if (from.length > URL_CURSOR_MAX) return request(`search?${query}`, { signal, body: { from } })
  query.set('from', from)
  return request(`records?${query}`, { signal })
}

function withLine(state: Stream, line: Exclude<Line, { problem: string }>, isLive: boolean): Stream {
  const { done, total, skipped, cursor, isAll, unavailable, undecodable } = line
  const records = isLive
    ? [...line.records.toSorted((a, b) => b.timeMs - a.timeMs || b.offset - a.offset), ...state.records]
    : [...state.records, ...line.records]
  return {
    ...state,
    records: isLive ? records.slice(0, RECORDS_MAX) : records,
    done,
    total,
    skipped: state.skipped + skipped,
    nextCursor: isAll ? null : cursor,
    unavailable,
    undecodable: [...state.undecodable, ...undecodable].slice(-UNDECODABLE_MAX)
  }
}

/** Parses newline-delimited JSON as it arrives. */
export async function* linesOf<T>(response: Response): AsyncGenerator<T, void> {
  if (response.body === null) return
  let partialLine = ''
  for await (const chunk of response.body.pipeThrough(new TextDecoderStream())) {
    const lines = (partialLine + chunk).split('\n')
    partialLine = lines.pop() ?? ''
    for (const line of lines) yield JSON.parse(line) as T
  }
}
