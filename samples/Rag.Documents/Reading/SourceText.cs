namespace MiniMilvus.Rag.Reading;

/// <summary>A decoded text file.</summary>
internal sealed class SourceText
{
    private readonly List<int> _lineStarts = [0];

    public SourceText(string verbatim)
    {
        Verbatim = verbatim;
        for (var at = 0; verbatim.AsSpan(at).IndexOfAny('\r', '\n') is >= 0 and var length; _lineStarts.Add(at))
        {
            at += length + (verbatim.AsSpan(at + length) is ['\r', '\n', ..] ? 2 : 1);
        }
    }

    public string Verbatim { get; }

    /// <inheritdoc cref="DocumentView.Warning"/>
    public string? Warning { get; init; }

    /// <inheritdoc cref="DocumentView.DetectedEncoding"/>
    public string? DetectedEncoding { get; init; }

    /// <summary>The input for parsers: the same lines, separated by LF and without terminal escape sequences.</summary>
    public string Normalized => field ??= TextDecoder.Normalize(Verbatim);

    /// <summary>The offset of a 1-based line in <see cref="Verbatim"/>.</summary>
    public int StartOf(int line) => line > _lineStarts.Count ? Verbatim.Length : _lineStarts[line - 1];
}
