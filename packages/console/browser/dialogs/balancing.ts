// The progress of automatic balancing, and the dialog that pauses or resumes it.
import type { ReassignmentList } from '@streambus/admin/changes'
import type { VNode } from 'preact'
import { LabeledValue } from '../components.ts'
import { bytes, formatInteger, orUnknown } from '../format.ts'
import { html } from '../html.ts'
import { TaskButton } from './dialog.ts'
import type { Task } from './fields.ts'

function setBalancing(isEnabled: boolean): Task {
  const title = isEnabled ? 'Resume balancing' : 'Pause balancing'
  return { title, action: title, change: () => ({ kind: 'set-balancing', isEnabled }) }
}

export function Balancing({ balance }: Required<Pick<ReassignmentList, 'balance'>>): VNode {
  const { state, isEnabled, leavingIds } = balance
  return html`<section class="reassignments" aria-label="Balancing">
    <div class="head">
      <h2>Balancing</h2>
      <span class=${`tag ${state === 'balanced' ? 'good' : state === 'waiting' ? 'warn' : 'calm'}`}>${state}</span>
      <div class="actions">
        <${TaskButton} label=${isEnabled ? 'Pause' : 'Resume'} task=${() => setBalancing(!isEnabled)} />
      </div>
    </div>
    <p>Status: ${balance.message}.</p>
    <dl class="facts">
      <${LabeledValue} name="Reassignments left" value=${orUnknown(balance.movesLeft)} />
      <${LabeledValue} name="Left to copy" value=${orUnknown(balance.bytesLeft, bytes)} />
      <${LabeledValue} name="Throttle per broker" value=${`${bytes(balance.bytesPerSecond)}/s`} />
      <${LabeledValue} name="Pinned partitions" value=${formatInteger(balance.pinnedPartitions)} />
      ${leavingIds.length === 0 ? null : html`<${LabeledValue} name="Leaving brokers" value=${leavingIds.join(', ')} />`}
    </dl>
  </section>`
}
