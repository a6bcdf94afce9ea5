// The HTML template tag. An interpolated string becomes text or an attribute value, never markup.
import htm from 'htm'
import { type ComponentChildren, h, type VNode } from 'preact'

export type Children = ComponentChildren

export const html = htm.bind(h) as (strings: TemplateStringsArray, ...values: unknown[]) => VNode
