// Previews and aborts a transaction.
import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import type { AbortTarget, BlockedPartition } from '../../src/transactions.ts'
import { changeErrorOf, type ResponseError, requestJson } from '../broker.ts'
import { ErrorNotice } from '../components.ts'
import { counted } from '../format.ts'
import { html } from '../html.ts'

/** A transaction that commits consumer offsets writes to this topic. */
const OFFSETS_TOPIC = '__consumer_offsets'

interface AbortProps {
  readonly target: AbortTarget
  readonly places: readonly BlockedPartition[]
}

export function Abort({ target, places }: AbortProps): VNode {
  const [step, setStep] = useState<'closed' | 'shown' | 'busy' | 'done'>('closed')
  const [problem, setProblem] = useState<ResponseError | null>(null)
  const abort = async (): Promise<void> => {
    setStep('busy')
    setProblem(null)
    try {
      await requestJson('abort', { body: target })
      setStep('done')
    } catch (error) {
      setProblem(changeErrorOf(error))
      setStep('shown')
    }
  }
  if (step === 'done') return html`<p role="status"><span class="tag good">aborted</span></p>`
  if (step === 'closed') {
    return html`<button type="button" class="quiet" onClick=${() => setStep('shown')}>Preview the abort</button>`
  }
  return html`
    <div class="panel plan" role="status">
      <${Consequences} target=${target} places=${places} />
      <button type="button" class="main" disabled=${step === 'busy'} onClick=${abort}>Abort the transaction</button>
    </div>
    <${ErrorNotice} problem=${problem} />
  `
}

function Consequences({ target, places }: AbortProps): VNode {
  const dataPartitions = places.filter(({ topic }) => topic !== OFFSETS_TOPIC)
  const names = dataPartitions.map(({ topic, partition }) => `${topic}-${partition}`)
  const blockedCount = dataPartitions.reduce((sum, entry) => sum + (entry.waiting ?? 0), 0)
  const isUnknown = dataPartitions.some(entry => entry.waiting === null)
  const blockedText = isUnknown ? 'an unknown number of records' : `up to ${counted(blockedCount, 'record')}`
  return html`<ul>
    ${
      names.length === 0
        ? null
        : html`<li>Its records in <b>${names.join(', ')}</b> will never be delivered to read_committed consumers.</li>`
    }
    ${
      dataPartitions.length === places.length
        ? null
        : html`<li>Its pending offset commits are discarded, so its input is processed again.</li>`
    }
    ${blockedCount === 0 && !isUnknown ? null : html`<li>Consumers are unblocked: the last stable offset can advance by ${blockedText}.</li>`}
    ${
      target.kind === 'known'
        ? html`<li>Its producer is fenced. If the producer is still running, it gets an error and must be restarted.</li>`
        : null
    }
    <li>This cannot be undone.</li>
  </ul>`
}
