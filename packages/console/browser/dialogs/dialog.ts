// The dialog of every administrative change: a form, the broker's preview, and the result.
import { signal } from '@preact/signals'
import type { Applied, ApplyRequest, Preview } from '@streambus/admin/changes'
import type { VNode } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { changeErrorOf, ResponseError, refresh, requestErrorOf, requestJson, token } from '../broker.ts'
import { ErrorNotice } from '../components.ts'
import { html } from '../html.ts'
import { navigate } from '../route.ts'
import { Fields, FormProblem, type Task } from './fields.ts'
import { EquivalentCommand, PreviewPanel } from './preview.ts'

type Step =
  | { readonly name: 'editing' | 'previewing' }
  | { readonly name: 'previewed' | 'applying'; readonly preview: Preview }
  | { readonly name: 'applied'; readonly preview: Preview; readonly message: string }

/** The open task is kept outside the pages, because a change may remove the row or the page that started it. */
const openTask = signal<Task | null>(null)

interface TaskButtonProps {
  readonly label: string
  /** A distinct name for screen readers, for tables in which every row has the same `label`. */
  readonly name?: string
  readonly kind?: string
  readonly task: () => Task
}

export function TaskButton({ label, name, kind = 'quiet', task }: TaskButtonProps): VNode {
  const open = (): void => void (openTask.value = task())
  return html`<button type="button" class=${kind} aria-label=${name} onClick=${open}>${label}</button>`
}

export function TaskDialog(): VNode | null {
  return openTask.value === null ? null : html`<${Dialog} task=${openTask.value} />`
}

function Dialog({ task }: { readonly task: Task }): VNode {
  const dialog = useRef<HTMLDialogElement>(null)
  const form = useRef<HTMLFormElement>(null)
  const { step, problem, edit, preview, apply } = useSteps(task, () => new Fields(form.current as HTMLFormElement))
  useLayoutEffect(() => dialog.current?.showModal(), [])
  // Load the preview at once if the task has no form. After a 401, reload it when the user enters the admin token.
  useLayoutEffect(() => void ((task.form === undefined || problem?.status === 401) && preview()), [token.value])
  const close = (): void => dialog.current?.close()
  const onSubmit = (event: Event): void => {
    event.preventDefault()
    void preview()
  }
  const isApplying = step.name === 'applying'
  // Keep the dialog open while the change is being applied, so that the user sees the result.
  const onCancel = (event: Event): void => void (isApplying && event.preventDefault())
  const onClose = (): void => void (openTask.value = null)
  const closeButton = html`<button type="button" disabled=${isApplying} onClick=${close}>Close</button>`
  return html`<dialog ref=${dialog} class="task" aria-labelledby="task-title" onCancel=${onCancel} onClose=${onClose}>
    <h2 id="task-title">${task.title}</h2>
    <form id="task-form" ref=${form} hidden=${step.name === 'applied'} onSubmit=${onSubmit} onInput=${edit}>
      <fieldset class="fields" disabled=${isApplying}>${task.form}</fieldset>
    </form>
    <${ErrorNotice} problem=${problem} />
    ${
      step.name === 'applied'
        ? html`<p class="notice good" role="status">${step.message}</p>
            <${EquivalentCommand} preview=${step.preview} />
            <div class="buttons"><button type="button" class="main" ref=${focus} onClick=${close}>Done</button></div>`
        : 'preview' in step
          ? html`<${PreviewPanel} task=${task} preview=${step.preview}
              isBusy=${isApplying} apply=${apply}>
              ${closeButton}
            <//>`
          : html`<div class="buttons">
              ${closeButton}
              <button type="submit" form="task-form" class="main" disabled=${step.name === 'previewing'}>
                ${step.name === 'previewing' ? 'Validating…' : 'Preview'}
              </button>
            </div>`
    }
  </dialog>`
}

function focus(element: HTMLElement | null): void {
  element?.focus()
}

interface Steps {
  readonly step: Step
  readonly problem: ResponseError | null
  /** Discards the preview, even if it is still loading. */
  edit(): void
  preview(): Promise<void>
  apply(preview: Preview): Promise<void>
}

function useSteps(task: Task, fields: () => Fields): Steps {
  const [state, setState] = useState<Pick<Steps, 'step' | 'problem'>>({ step: { name: 'editing' }, problem: null })
  const latestStepId = useRef(0)
  const show = (step: Step, problem: ResponseError | null = null): number => {
    setState({ step, problem })
    return ++latestStepId.current
  }
  return {
    ...state,
    edit: () => void show({ name: 'editing' }),
    async preview() {
      const stepId = show({ name: 'previewing' })
      try {
        task.password?.(fields())
        const preview = await requestJson<Preview>('admin/preview', { body: { change: task.change(fields()) } })
        if (stepId === latestStepId.current) show({ name: 'previewed', preview })
      } catch (error) {
        const problem = error instanceof FormProblem ? new ResponseError(400, error.message) : requestErrorOf(error)
        if (stepId === latestStepId.current) show({ name: 'editing' }, problem)
      }
    },
    async apply(preview) {
      const { change, fingerprint } = preview
      const body: ApplyRequest = { change, fingerprint, ...(task.password && { password: task.password(fields()) }) }
      show({ name: 'applying', preview })
      try {
        const { message } = await requestJson<Applied>('admin/apply', { body })
        show({ name: 'applied', preview, message })
        if (task.nextUrl !== undefined) navigate(task.nextUrl(change))
      } catch (error) {
        show({ name: 'editing' }, changeErrorOf(error))
      }
      refresh()
    }
  }
}
