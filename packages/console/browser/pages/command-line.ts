// A shell command with a button that copies it.
import type { VNode } from 'preact'
import { useRef, useState } from 'preact/hooks'
import { html } from '../html.ts'

interface CommandProps {
  readonly text: string
  readonly label?: string
}

export function Command({ text, label = 'Equivalent command:' }: CommandProps): VNode {
  const code = useRef<HTMLElement>(null)
  const [last, setLast] = useState({ text: '', outcome: '' })
  const copy = async (): Promise<void> => {
    try {
      await navigator.clipboard.writeText(text)
      setLast({ text, outcome: 'Copied' })
    } catch {
      // Browsers offer the clipboard only over HTTPS and on localhost.
      if (code.current !== null) getSelection()?.selectAllChildren(code.current)
      setLast({ text, outcome: 'Selected: press Ctrl-C' })
    }
  }
  return html`<div class="command">
    <span class="soft">${label}</span> <code ref=${code}>${text}</code>
    <button type="button" onClick=${copy}>${last.text === text ? last.outcome : 'Copy'}</button>
  </div>`
}
