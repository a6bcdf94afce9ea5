// The redrive page: selects and counts the records of a topic, then copies them to another topic at a limited rate.
import type { VNode } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import type { RecordPosition } from '../../src/records/record-json.ts'
import { token } from '../broker.ts'
import { ErrorNotice } from '../components.ts'
import { counted } from '../format.ts'
import { html } from '../html.ts'
import { countRecords, forgetRun, newRun, type Run, type RunControl, savedRun, sendRecords } from '../redrive-run.ts'
import { recordUrl, route } from '../route.ts'
import { sourceTopicOf } from '../written-record.ts'
import { queryOf, RecordFilter } from './record-filter.ts'

export const START_POSITIONS = [
  ['', 'All records'],
  ['time', 'From a time'],
  ['offset', 'From an offset']
] as const
const RATES = [10, 100, 1000]

export function Redrive({ topic, partitions }: { readonly topic: string; readonly partitions: number }): VNode {
  const [to, setTo] = useState(sourceTopicOf(topic))
  const [rate, setRate] = useState('100')
  const [lastRun, setRun] = useState<Run | null>(null)
  const activeRun = useRef({ abort: new AbortController(), isStopping: false })
  const parameters = `${queryOf(topic, route.value.query)}&${new URLSearchParams({ to })}`
  // Hide a dry run's count when the selection changes. A started redrive is shown until it is done or discarded.
  const run = lastRun !== null && (isUnfinished(lastRun) || lastRun.parameters === parameters) ? lastRun : null
  const newRunControl = (): RunControl => {
    activeRun.current.abort.abort()
    const runState = { abort: new AbortController(), isStopping: false }
    activeRun.current = runState
    const { signal } = runState.abort
    return { signal, isStopping: () => runState.isStopping, onProgress: next => void (signal.aborted || setRun(next)) }
  }
  useEffect(() => {
    const storedRun = savedRun(topic)
    setRun(storedRun)
    if (storedRun !== null) void countRecords(storedRun, newRunControl())
    return () => activeRun.current.abort.abort()
  }, [topic, token.value])
  useEffect(() => {
    if (lastRun === null || run !== null) return
    activeRun.current.abort.abort()
    setRun(null)
  }, [parameters])
  const set = (change: (value: string) => void) => (event: Event) =>
    change((event.currentTarget as HTMLInputElement).value.trim())
  const onSubmit = (event: Event): void => {
    event.preventDefault()
    void countRecords(newRun(parameters), newRunControl())
  }
  const actions: Actions = {
    send: skip => void (run && sendRecords(run, { rate, skip }, newRunControl())),
    stop() {
      activeRun.current.isStopping = true
    },
    discard() {
      forgetRun(topic)
      setRun(null)
    }
  }
  const isLocked = run !== null && isUnfinished(run)
  return html`
    <p>Copies committed records to a topic, unchanged except for a header with their origin.</p>
    <fieldset disabled=${isLocked}><${RecordFilter} partitions=${partitions} starts=${START_POSITIONS} /></fieldset>
    <form class="tools second" onSubmit=${onSubmit}>
      <label>
        to <input name="to" aria-label="Topic" required disabled=${isLocked} value=${to} onInput=${set(setTo)} />
      </label>
      <select aria-label="Rate" disabled=${run?.phase === 'sending'} value=${rate} onChange=${set(setRate)}>
        ${RATES.map(each => html`<option value=${each}>${each} records per second</option>`)}
      </select>
      <button type="submit" class="quiet" disabled=${isLocked}>Count records</button>
    </form>
    ${run === null ? null : html`<${Progress} run=${run} topic=${topic} actions=${actions} />`}
  `
}

function isUnfinished({ isStarted, phase }: Run): boolean {
  return isStarted && phase !== 'done'
}

interface Actions {
  readonly send: (skip: RecordPosition | null) => void
  readonly stop: () => void
  readonly discard: () => void
}

interface ProgressProps {
  readonly run: Run
  readonly topic: string
  readonly actions: Actions
}

function Progress({ run, topic, actions }: ProgressProps): VNode {
  const { phase, isStarted, remaining, progress, problem } = run
  const isRunning = phase === 'counting' || phase === 'sending'
  const fraction = progress === null ? 0 : progress.done / Math.max(1, progress.total)
  const canSend = phase === 'counted' && !isStarted && remaining > 0
  const canResume = isUnfinished(run) && !isRunning
  const rejectedRecord = canResume ? (progress?.rejected ?? null) : null
  const link = rejectedRecord && recordUrl(topic, rejectedRecord.partition, rejectedRecord.offset)
  const button = (label: string, onClick: () => void, kind = ''): VNode =>
    html`<button type="button" class=${kind} onClick=${onClick}>${label}</button>${' '}`
  const send = (): void => actions.send(null)
  return html`
    <div class="panel plan" role="status">
      ${summaryOf(run).map(sentence => html`<p>${sentence}</p>`)}
      ${link && html`<p><a href=${link}>Show the rejected record</a></p>`}
      ${isRunning ? html`<progress value=${fraction} /> ${button('Stop', actions.stop)}` : null}
      ${canSend ? button(`Send ${counted(remaining, 'record')}`, send, 'main') : null}
      ${canResume ? button('Resume', send, 'main') : null}
      ${rejectedRecord && button('Skip it and resume', () => actions.send(rejectedRecord))}
      ${canResume ? button('Discard', actions.discard) : null}
    </div>
    <${ErrorNotice} problem=${problem} />
  `
}

function summaryOf({ parameters, phase, isStarted, isInterrupted, remaining, progress }: Run): string[] {
  const to = new URLSearchParams(parameters).get('to')
  if (!isStarted)
    return [phase === 'stopped' ? 'The count is incomplete.' : `${counted(remaining, 'record')} would go to ${to}.`]
  if (progress === null) return [`A redrive to ${to} is unfinished.`]
  const { sentTotal, unconfirmed, expired, skipped } = progress
  const notes = [
    `${counted(sentTotal, 'record')} sent to ${to}${phase === 'sending' ? '…' : '.'}`,
    phase === 'counted' && `The redrive is unfinished: ${counted(remaining, 'record')} left to send.`,
    phase === 'stopped' && 'The redrive is unfinished. Resuming it creates no duplicates.',
    unconfirmed > 0 && `${counted(unconfirmed, 'more record')} may have been written.`,
    isInterrupted && 'The connection was lost, so more records may have been written.',
    expired > 0 && `Retention deleted ${counted(expired, 'offset')} of the source before the redrive read them.`,
    skipped > 0 && `${counted(skipped, 'rejected record')} skipped.`
  ]
  return notes.filter(note => note !== false)
}
