using MiniMilvus.Core.Errors;
using MiniMilvus.Rag.Library;

namespace MiniMilvus.Rag.Mcp;

/// <summary>A call of the tool "read". All text comes from the database: a caller's path is never opened.</summary>
internal sealed record ReadTool(string File, int Offset, int Before, int After, int? Line = null, int? Lines = null)
{
    private const int CharsMax = 50_000;
    private const int DefaultLines = 100;

    public static int LineAt(string text, int offset) => text.AsSpan(0, offset).Count('\n') + 1;

    /// <summary>The first offset from this one on that does not split a surrogate pair.</summary>
    public static int Boundary(string text, int at) => at >= text.Length ? text.Length : char.IsLowSurrogate(text[at]) ? at + 1 : at;

    public async Task<object> RunAsync(ILibrary library, Scope scope, CancellationToken ct)
    {
        var named = (
            from source in scope.Sources
            let relative = FileNames.Within(source, File)
            from stored in source.Files
            where stored.Path == relative || (relative.Length == 0 && FileNames.Of([source], source.Id, stored.Path) == source.Folder)
            orderby stored.Passages == 0
            select (Source: source.Id, Stored: stored, Name: FileNames.Of([source], source.Id, stored.Path))
        ).DistinctBy(f => f.Name).ToList();
        if (named.Count > 1)
        {
            throw MiniMilvusException.Invalid($"{File} is ambiguous. Pass one of: {string.Join(", ", named.Select(f => f.Name))}.");
        }
        if (named is not [var file] || await library.OpenAsync(file.Source, file.Stored.Path, ct) is not { Text: var text } document)
        {
            var reason = named is [{ Stored.SkippedBecause: { } skipped }] ? $" ({skipped})" : "";
            throw MiniMilvusException.Invalid($"{File} is not an indexed file{reason}. Pass a file that search or list returned.");
        }
        var (start, end) = Line is null && Lines is null ? RangeAroundOffset(text)
            : document.IsVerbatim ? RangeOfLines(text)
            : throw MiniMilvusException.Invalid($"{File} is not a plain-text file, so it has no lines. Pass offset instead.");
        var hidden = document.Passages.Where(p => p.Start < end && p.Start + p.Text.Length > start)
            .SelectMany(p => p.HiddenSentences() ?? []).ToList();
        return new
        {
            File = file.Name, Offset = start, NextOffset = end < text.Length ? end : (int?)null,
            Line = document.IsVerbatim ? LineAt(text, start) : (int?)null, Text = text[start..end], document.Warning,
            document.DetectedEncoding, Hidden = hidden.Count > 0 ? hidden : null,
        };
    }

    private (int Start, int End) RangeAroundOffset(string text) =>
        Offset < 0 || Offset > text.Length || Before is < 0 or > CharsMax || After is < 0 or > CharsMax
            ? throw MiniMilvusException.Invalid($"offset must be from 0 to {text.Length}, and before and after from 0 to {CharsMax}.")
            : (Boundary(text, Math.Max(0, Offset - Before)), Boundary(text, Offset + After));

    private (int Start, int End) RangeOfLines(string text)
    {
        var last = LineAt(text, text.Length - 1);
        if (Line < 1 || Line > last || Lines < 1 || (Line is null && Offset != 0))
        {
            throw MiniMilvusException.Invalid($"line must be from 1 to {last}, and lines at least 1. With offset, use after, not lines.");
        }
        var start = SkipLines(0, (Line ?? 1) - 1);
        return (start, Boundary(text, Math.Min(SkipLines(start, Lines ?? DefaultLines), start + CharsMax)));

        int SkipLines(int at, int count)
        {
            for (; count > 0 && at < text.Length; count--)
            {
                at = text.IndexOf('\n', at) is >= 0 and var lineEnd ? lineEnd + 1 : text.Length;
            }
            return at;
        }
    }
}
