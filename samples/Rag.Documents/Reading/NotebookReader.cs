using System.Text.Json;

namespace MiniMilvus.Rag.Reading;

/// <summary>Reads a Jupyter notebook as Markdown: cells are unchanged, and code and text output are fenced.</summary>
internal static class NotebookReader
{
    /// <returns>Null unless the text is a notebook of format 4.</returns>
    public static DocumentView? TryRead(string name, SourceText source)
    {
        try
        {
            using var json = JsonDocument.Parse(source.Verbatim);
            var parts = json.RootElement.GetProperty("cells").EnumerateArray().SelectMany(Parts).Where(part => part.Length > 0);
            var markdown = new SourceText(string.Join("\n\n", parts))
            {
                Warning = source.Warning, DetectedEncoding = source.DetectedEncoding,
            };
            var document = MarkdownReader.Read(name, markdown);
            return document with { IsVerbatim = false, Blocks = [.. document.Blocks.Select(b => b with { Line = null })] };
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or InvalidOperationException)
        {
            return null;
        }
    }

    private static IEnumerable<string> Parts(JsonElement cell)
    {
        var source = Text(cell.GetProperty("source"));
        return cell.GetProperty("cell_type").ValueEquals("markdown") ? [source]
            : cell.TryGetProperty("outputs", out var outputs)
                ? [Fenced("", source), .. outputs.EnumerateArray().Select(o => Fenced("output", TextDecoder.Normalize(Output(o))))]
            : [Fenced("", source)];
    }

    private static string Output(JsonElement output)
    {
        if (output.TryGetProperty("traceback", out var traceback))
        {
            return $"{output.GetProperty("ename")}: {output.GetProperty("evalue")}\n{string.Join('\n', traceback.EnumerateArray())}";
        }
        if (!output.TryGetProperty("data", out var data))
        {
            return Text(output.GetProperty("text"));
        }
        // HTML usually repeats the plain text, unless that is a placeholder such as <IPython.core.display.HTML object>.
        var hasPlainText = data.TryGetProperty("text/plain", out var plain) && Text(plain) is not ['<', .., '>'];
        return string.Join('\n', data.EnumerateObject().Select(form =>
            form.Name.StartsWith("text/", StringComparison.Ordinal) && !(hasPlainText && form.Name == "text/html") ? Text(form.Value)
            : form.Name == "application/json" ? form.Value.GetRawText()
            : $"[{form.Name} omitted]"));
    }

    private static string Text(JsonElement lines) =>
        lines.ValueKind == JsonValueKind.Array ? string.Concat(lines.EnumerateArray()) : lines.ToString();

    private static string Fenced(string info, string text)
    {
        var fence = "```";
        while (text.Contains(fence, StringComparison.Ordinal))
        {
            fence += fence;
        }
        return text.Length == 0 ? "" : $"{fence}{info}\n{text}{(text[^1] == '\n' ? "" : "\n")}{fence}";
    }
}
