// Shows an error response, or asks for an admin token when the request needs one.
import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { type Refused, token, useToken } from './broker.ts'
import { html } from './html.ts'

export function Refusal({ problem }: { readonly problem: Refused | null }): VNode | null {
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
