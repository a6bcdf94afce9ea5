// Selects the light or dark theme. It follows the system until the user chooses one.
import { signal } from '@preact/signals'

const STORAGE_KEY = 'streambus-theme'
const system = matchMedia('(prefers-color-scheme: dark)')

export const theme = signal<'light' | 'dark'>(chosen())

export function switchTheme(): void {
  localStorage.setItem(STORAGE_KEY, theme.value === 'dark' ? 'light' : 'dark')
  applyTheme()
}

function chosen(): 'light' | 'dark' {
  const choice = localStorage.getItem(STORAGE_KEY)
  return choice === 'light' || choice === 'dark' ? choice : system.matches ? 'dark' : 'light'
}

function applyTheme(): void {
  theme.value = chosen()
  document.documentElement.dataset['theme'] = theme.value
}

system.addEventListener('change', applyTheme)
applyTheme()
