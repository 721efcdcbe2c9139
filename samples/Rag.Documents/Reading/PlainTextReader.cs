namespace MiniMilvus.Rag.Reading;

/// <summary>Reads text without markup, inferring headings, lists, tables and wrapped lines from the layout.</summary>
internal static class PlainTextReader
{
    private const int WrapMin = 50;

    public static DocumentView Read(string name, SourceText source)
    {
        var lines = QuotedMail.Unmark(source.Normalized.Split('\n'));
        var width = lines.Select(l => l.TrimEnd().Length).Order().ElementAt(lines.Length * 9 / 10);
        var document = new DocumentBuilder(name, source);
        var tables = new AlignedColumns(lines);
        var at = 0;
        while (at < lines.Length)
        {
            at = string.IsNullOrWhiteSpace(lines[at]) || PlainHeading.IsRuler(lines[at]) ? at + 1
                : AddTable(document, tables.Read(at)) is > 0 and var rows ? at + rows
                : PlainHeading.AddTo(document, lines, at) is > 0 and var used ? at + used
                : AddParagraph(document, lines, at, width);
        }
        return document.Build();
    }

    private static int AddTable(DocumentBuilder document, List<TableRow> rows)
    {
        if (rows.Count > 0)
        {
            TableRows.AddTo(document, rows);
        }
        return rows.Count;
    }

    private static int AddParagraph(DocumentBuilder document, string[] lines, int first, int width)
    {
        var end = first + 1;
        while (end < lines.Length && GoesOn(lines[end - 1].TrimEnd(), lines[end].Trim(), width)
            && !(Lines.HasLabel(lines[first].Trim()) && Lines.HasLabel(lines[end].Trim())))
        {
            end++;
        }
        end = DeliberateBreaks.FirstOf(lines, first, end, width);
        var text = Joined([.. lines[first..end].Select(l => l.Trim())]);
        var bullet = Lines.Bullet(text);
        document.Add(
            bullet is null ? TextBlockKind.Paragraph : TextBlockKind.ListItem,
            char.IsLetterOrDigit(text[0]) || text[0] == '(' ? text : text[(bullet?.Length ?? 0)..], line: first + 1);
        return end;
    }

    /// <summary>Line ends stay where they were counted; the rest of a divided word moves up.</summary>
    private static string Joined(string[] lines)
    {
        for (var i = 1; i < lines.Length; i++)
        {
            var word = lines[i].Split(' ')[0];
            if (Lines.TryJoin(lines[i - 1], lines[i], out _) && Lines.TryJoin(lines[i - 1], word, out var whole))
            {
                (lines[i - 1], lines[i]) = (whole, lines[i][word.Length..].TrimStart());
            }
        }
        return string.Join('\n', lines);
    }

    // A line that was wrapped is about as long as lines get, or the next one goes on in lower case.
    private static bool GoesOn(string line, string next, int width) =>
        next.Length > 0 && !Lines.BeginsItem(next, line) && !PlainHeading.IsRuler(next) && !PlainHeading.IsQuestion(next)
        && !Lines.BeginsMessage(next)
        && ((width >= WrapMin && line.Length >= width * 0.7) || char.IsLower(next[0]));
}
