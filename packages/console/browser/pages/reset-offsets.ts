// Resets the offsets of a group after a preview.

import type { OffsetReset, PreviewTarget, ResetPreviewRequest, ResetRequest } from '@streambus/admin/changes'
import type { VNode } from 'preact'
import { useRef, useState } from 'preact/hooks'
import type { GroupPage } from '../../src/groups.ts'
import { changeErrorOf, ResponseError, requestErrorOf, requestJson } from '../broker.ts'
import { ErrorNotice } from '../components.ts'
import { counted, formatInteger } from '../format.ts'
import { html } from '../html.ts'

const TARGETS: readonly (readonly [PreviewTarget['kind'], string])[] = [
  ['skip', 'past the next record'],
  ['oldest', 'to the oldest record'],
  ['newest', 'to the end'],
  ['time', 'to a time'],
  ['offset', 'to an offset']
]

interface ResetPreview {
  readonly moves: readonly OffsetReset[]
  /** The reset has been applied. */
  readonly isDone: boolean
}

const ALL_PARTITIONS = ''
const idOf = ({ topic, partition }: Pick<OffsetReset, 'topic' | 'partition'>): string => `${topic} ${partition}`

export function ResetOffsets({ group }: { readonly group: GroupPage }): VNode | null {
  // Store the selected topic and partition, not a row index, because the row order changes with the lag.
  const [selectedId, setSelectedId] = useState(() => group.offsets.map(idOf)[0] ?? ALL_PARTITIONS)
  const [kind, setKind] = useState<PreviewTarget['kind']>('skip')
  const [preview, setPreview] = useState<ResetPreview | null>(null)
  const [problem, setProblem] = useState<ResponseError | null>(null)
  const latestRequestId = useRef(0)
  if (group.offsets.length === 0) return null
  /** Clears the preview and returns a new request id, so that responses to earlier requests are ignored. */
  const beginRequest = (): number => {
    setPreview(null)
    setProblem(null)
    return ++latestRequestId.current
  }
  const send = (path: string, body: ResetPreviewRequest | ResetRequest, isDone: boolean): void => {
    const requestId = beginRequest()
    const isCurrent = (): boolean => requestId === latestRequestId.current
    void requestJson<OffsetReset[]>(path, { body }).then(
      moves => isCurrent() && setPreview({ moves, isDone }),
      (error: unknown) => isCurrent() && setProblem(isDone ? changeErrorOf(error) : requestErrorOf(error))
    )
  }
  const onSubmit = (event: Event): void => {
    event.preventDefault()
    const target = targetOf(kind, new FormData(event.currentTarget as HTMLFormElement))
    const partition = group.offsets.find(each => idOf(each) === selectedId)
    if (partition === undefined && selectedId !== ALL_PARTITIONS)
      return setProblem(new ResponseError(404, `The group has no offset for ${selectedId}.`))
    const topicPartition = partition === undefined ? null : { topic: partition.topic, partition: partition.partition }
    send('plan-moves', { id: group.id, partition: topicPartition, target }, false)
  }
  const set = (change: (value: string) => void) => (event: Event) =>
    change((event.currentTarget as HTMLSelectElement).value)
  return html`
    <h2>Reset offsets</h2>
    <form class="tools" onSubmit=${onSubmit} onInput=${beginRequest}>
      <select aria-label="Partition" value=${selectedId} onChange=${set(setSelectedId)}>
        ${group.offsets.map(each => html`<option key=${idOf(each)} value=${idOf(each)}>${each.topic} ${each.partition}</option>`)}
        <option key=${ALL_PARTITIONS} value=${ALL_PARTITIONS}>All partitions</option>
      </select>
      <select aria-label="Where to" value=${kind} onChange=${set(value => setKind(value as PreviewTarget['kind']))}>
        ${TARGETS.map(([value, label]) => html`<option value=${value}>${label}</option>`)}
      </select>
      ${kind === 'time' ? html`<input name="time" type="datetime-local" step="1" aria-label="Time" required />` : null}
      ${kind === 'offset' ? html`<input name="offset" type="number" min="0" aria-label="Offset" required />` : null}
      <button type="submit" class="quiet">Show what would change</button>
    </form>
    <${ErrorNotice} problem=${problem} />
    ${
      preview === null
        ? null
        : html`<${ResetList}
            shown=${preview} members=${group.members}
            move=${(moves: readonly OffsetReset[]) => send('move-offsets', { id: group.id, moves }, true)}
          />`
    }
  `
}

function targetOf(kind: PreviewTarget['kind'], form: FormData): PreviewTarget {
  const text = (name: string): string => {
    const value = form.get(name)
    return typeof value === 'string' ? value : ''
  }
  if (kind === 'time') return { kind, value: new Date(text('time')).getTime() }
  return kind === 'offset' ? { kind, value: Number(text('offset')) } : { kind }
}

interface ResetListProps {
  readonly shown: ResetPreview
  readonly members: number
  readonly move: (moves: readonly OffsetReset[]) => void
}

function ResetList({ shown: { moves, isDone }, members, move }: ResetListProps): VNode {
  const changes = moves.filter(({ from, to, problem }) => from !== to || problem !== null)
  const validResets = changes.filter(({ problem }) => problem === null)
  const footer =
    members > 0
      ? html`<p>Stop the group's ${counted(members, 'consumer')} first.</p>`
      : html`<button type="button" class="main" onClick=${() => move(validResets)}>Reset ${counted(validResets.length, 'offset')}</button>`
  return html`<div class="panel plan" role="status">
    ${changes.length === 0 ? html`<p>Nothing would change.</p>` : null}
    <ul>
      ${changes.map(({ topic, partition, from, to, problem }) => {
        const effect =
          to > from ? `skips ${counted(to - from, 'record')}` : `reads ${counted(from - to, 'record')} again`
        return html`<li>
          <b>${topic} ${partition}</b>: ${formatInteger(from)}${from === to ? '' : ` → ${formatInteger(to)}, ${effect}`}
          ${problem === null ? null : html` <span class="tag bad">${problem}</span>`}
          ${isDone && problem === null ? html` <span class="tag good">reset</span>` : null}
        </li>`
      })}
    </ul>
    ${validResets.length === 0 || isDone ? null : footer}
  </div>`
}
