using System.Text;
using System.Text.RegularExpressions;
using Microsoft.Extensions.AI;

namespace MiniMilvus.Rag.Endpoints;

/// <summary>Collects the streamed reply of a language model.</summary>
internal sealed partial class ChatReply
{
    private readonly StringBuilder _output = new();
    private ChatFinishReason? _finish;

    /// <summary>The answer so far. It starts over if a closing tag reveals that the earlier text was reasoning.</summary>
    public string Text { get; private set; } = "";

    public bool IsDeclined { get; private set; }

    /// <summary>Why the text is incomplete, once the stream has ended.</summary>
    public string? Problem => _finish == ChatFinishReason.Length ? "the model reached its token limit"
        : _finish is null && Text.Length > 0 ? "the endpoint did not mark its end"
        : null;

    public void Add(ChatResponseUpdate update)
    {
        _finish = update.FinishReason ?? _finish;
        IsDeclined |= _finish == ChatFinishReason.ContentFilter;
        if (update.Text.Length > 0)
        {
            Text = Visible(_output.Append(update.Text).ToString());
        }
    }

    /// <summary>Removes reasoning, and control characters, which a terminal would execute.</summary>
    private static string Visible(string output)
    {
        // Some chat templates put the opening tag into the prompt, so only the closing one appears.
        var text = output[(ReasoningEnd().Match(output) is { Success: true } end ? end.Index + end.Length : 0)..].TrimStart();
        return ReasoningStart().IsMatch(text) ? "" : string.Concat(text.Where(c => c is '\n' or '\t' || !char.IsControl(c))).Trim();
    }

    [GeneratedRegex(@"</(think|thinking|reasoning)>", RegexOptions.RightToLeft)]
    private static partial Regex ReasoningEnd();

    // The tag may be incomplete.
    [GeneratedRegex(@"^<((think|thinking|reasoning)>|[a-z]{0,9}$)")]
    private static partial Regex ReasoningStart();
}
