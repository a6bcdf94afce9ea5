// One labeled value in a list of facts.

import type { VNode } from 'preact'
import { html } from '../html.ts'

interface FactProps {
  readonly name: string
  readonly value: string
  readonly isBad?: boolean
}

export function Fact({ name, value, isBad = false }: FactProps): VNode {
  return html`<div><dt class="soft">${name}</dt><dd class=${isBad ? 'bad' : ''}>${value}</dd></div>`
}
