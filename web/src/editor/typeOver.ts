import { EditorView } from '@codemirror/view'

/**
 * typeOver replaces the selection with the typed text. The browser's default behavior keeps the style of the replaced text
 * as an inline style, which the page's content security policy forbids.
 */
export const typeOver = EditorView.domEventHandlers({
  beforeinput(e, view) {
    const { main } = view.state.selection
    const { data } = e
    if (e.inputType !== 'insertText' || !data || main.empty || view.composing) return false
    const insert = () => view.state.update(view.state.replaceSelection(data), { userEvent: 'input.type', scrollIntoView: true })
    const handled = view.state.facet(EditorView.inputHandler).some((handle) => handle(view, main.from, main.to, data, insert))
    if (!handled) view.dispatch(insert())
    e.preventDefault()
    return true
  },
})
