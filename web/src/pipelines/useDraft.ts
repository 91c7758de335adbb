import { useState } from 'react'

/** Draft is an edit of a pipeline's file that has not been applied. */
interface Draft {
  /** The file as it was when the edit started. */
  base: string
  text: string
}

// The drafts outlast a change of the tab, the page or the revision. They are not stored, because they can contain passwords.
const drafts = new Map<string, Draft>()

export interface Edit {
  text: string
  setText: (text: string) => void
  /** Another revision was applied after the edit started. */
  outdated: boolean
  /** Removes the draft, so that the next visit shows the pipeline's file. */
  forget: () => void
}

/** useDraft returns the edited text of a file. With an empty key, the edit lasts only as long as the component. */
export function useDraft(key: string, file: string): Edit {
  const [draft, setDraft] = useState<Draft>(() => drafts.get(key) ?? { base: file, text: file })
  const setText = (text: string) => {
    const next = { base: text === file ? file : draft.base, text }
    if (key && text !== file) drafts.set(key, next)
    else drafts.delete(key)
    setDraft(next)
  }
  return { text: draft.text, setText, outdated: key !== '' && draft.base !== file && draft.text !== file, forget: () => void drafts.delete(key) }
}
