// The components that all pages use: loading and error notices, labeled values, copyable commands and list filters.
import type { VNode } from 'preact'
import { useRef, useState } from 'preact/hooks'
import { type ResponseError, token, useToken } from './broker.ts'
import { formatInteger, shortMemberId } from './format.ts'
import { type Children, html } from './html.ts'
import { historyUrl, updateQuery } from './route.ts'

/** What a page shows until it has data. */
export function Pending({ problem }: { readonly problem: ResponseError | null }): VNode {
  return problem === null ? html`<p class="soft">Loading…</p>` : html`<${ErrorNotice} problem=${problem} />`
}

function brokerList(ids: readonly number[]): string {
  return `${ids.length === 1 ? 'broker' : 'brokers'} ${ids.join(', ')}`
}

export function MissingBrokers({ ids }: { readonly ids: readonly number[] }): VNode | null {
  if (ids.length === 0) return null
  return html`<p class="notice partial" role="status">
    <b>Partial result:</b> ${brokerList(ids)} did not respond. Lists and totals may be incomplete.
  </p>`
}

/** Links a subject's page to its events. `subject` has the form `topic:orders`. */
export function HistoryLink({ subject }: { readonly subject: string }): VNode {
  return html`<a href=${historyUrl({ subject })}>History</a>`
}

export function ErrorNotice({ problem }: { readonly problem: ResponseError | null }): VNode | null {
  if (problem === null) return null
  if (problem.status !== 401) return html`<p class="panel refusal" role="alert">${problem.message}</p>`
  return html`<${TokenForm} />`
}

function TokenForm(): VNode {
  const [text, setText] = useState('')
  const onSubmit = (event: Event): void => {
    event.preventDefault()
    useToken(text.trim())
  }
  const onInput = (event: Event): void => setText((event.currentTarget as HTMLInputElement).value)
  return html`<form class="panel refusal" onSubmit=${onSubmit}>
    <p>
      ${token.value === '' ? 'Authorization is required.' : 'The broker rejected this token.'} Enter a token from${' '}
      <code>admin.tokens.file</code>, or log in as a user with the role <code>operate</code> or <code>admin</code>. The
      token is kept until you close this tab.
    </p>
    <input type="password" aria-label="Token" autocomplete="off" value=${text} onInput=${onInput} />
    <button type="submit">Use token</button>
  </form>`
}

interface LabeledValueProps {
  readonly name: string
  readonly value: string
  readonly isBad?: boolean
}

export function LabeledValue({ name, value, isBad = false }: LabeledValueProps): VNode {
  return html`<div><dt class="soft">${name}</dt><dd class=${isBad ? 'bad' : ''}>${value}</dd></div>`
}

/** A group member. All processes of an application usually have the same client id. */
export function Member({ clientId, memberId }: { readonly clientId: string; readonly memberId: string }): VNode {
  return html`${clientId} <code class="soft" title=${`Member id ${memberId}`}>${shortMemberId(memberId)}</code>`
}

interface CommandProps {
  readonly text: string
  readonly label?: string
}

export function Command({ text, label = 'Equivalent command:' }: CommandProps): VNode {
  const code = useRef<HTMLElement>(null)
  const [lastCopy, setLastCopy] = useState({ text: '', outcome: '' })
  const copy = async (): Promise<void> => {
    try {
      await navigator.clipboard.writeText(text)
      setLastCopy({ text, outcome: 'Copied' })
    } catch {
      // The clipboard API works only over HTTPS and on localhost, so select the text for the user to copy.
      if (code.current !== null) getSelection()?.selectAllChildren(code.current)
      setLastCopy({ text, outcome: 'Selected: press Ctrl-C' })
    }
  }
  return html`<div class="command">
    <span class="soft">${label}</span> <code ref=${code}>${text}</code>
    <button type="button" onClick=${copy}>${lastCopy.text === text ? lastCopy.outcome : 'Copy'}</button>
  </div>`
}

export function Filter({ label, find }: { readonly label: string; readonly find: string }): VNode {
  const onInput = (event: Event): void => updateQuery({ find: (event.currentTarget as HTMLInputElement).value })
  return html`<input type="search" class="filter" aria-label=${label} placeholder=${label} value=${find} onInput=${onInput} />`
}

/** Reports the rows that a list omits. */
export function MatchCount({
  shown,
  found,
  total
}: Readonly<Record<'shown' | 'found' | 'total', number>>): VNode | null {
  if (shown === total) return null
  const truncationNote =
    shown < found ? ` Showing the first ${formatInteger(shown)}: narrow the search to see the others.` : ''
  return html`<p class="soft">${formatInteger(found)} of ${formatInteger(total)} match.${truncationNote}</p>`
}

/** Shows the commands that a text has in backticks as code. */
export function withCode(text: string): Children {
  return text
    .split(/`(streambus [^`]*)`(?=[.,]?(?: |$))/)
    .map((part, i) => (i % 2 === 0 ? part : html`<code>${part}</code>`))
}
