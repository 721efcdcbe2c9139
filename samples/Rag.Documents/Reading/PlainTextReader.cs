namespace MiniMilvus.Rag.Reading;

/// <summary>Reads text without markup, inferring headings, lists, tables and wrapped lines from the layout.</summary>
internal static class PlainTextReader
{
    private const int WrapMin = 50;

    public static DocumentView Read(string name, SourceText source)
    {
        var lines = source.Normalized.Split('\n');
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
        var text = string.Join('\n', lines[first..end].Select(l => l.Trim()));
        var kind = Lines.Bullet(text) is null ? TextBlockKind.Paragraph : TextBlockKind.ListItem;
        document.Add(kind, Lines.WithoutBullet(text), line: first + 1);
        return end;
    }

    // A line that was wrapped is about as long as lines get, or the next one goes on in lower case.
    private static bool GoesOn(string line, string next, int width) =>
        next.Length > 0 && !Lines.BeginsItem(next, line) && !PlainHeading.IsRuler(next) && !PlainHeading.IsQuestion(next)
        && !Lines.BeginsMessage(next)
        && ((width >= WrapMin && line.Length >= width * 0.7) || char.IsLower(next[0]));
}
