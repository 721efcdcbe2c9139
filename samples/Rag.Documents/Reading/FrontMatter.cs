using System.Collections.Immutable;
using System.Text.RegularExpressions;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace MiniMilvus.Rag.Reading;

/// <summary>
/// Reads YAML front matter. Each top-level entry is parsed separately, because notes often contain an invalid one, such as
/// <c>title: Dune: Part Two</c>. The value of an invalid entry is the text after its key.
/// </summary>
internal sealed partial class FrontMatter
{
    private const int DepthMax = 16;

    /// <summary>Nested aliases expand exponentially.</summary>
    private const int AliasedValuesMax = 10_000;

    private readonly List<(string Key, string? Value)> _values = [];
    private readonly Dictionary<AnchorName, (string Suffix, string? Value)[]> _anchors = [];

    /// <summary>Adds one row per entry, and returns the properties.</summary>
    /// <param name="line">The line of the file on which the YAML starts.</param>
    public static Dictionary<string, ImmutableArray<string>> AddTo(DocumentBuilder document, string yaml, int line)
    {
        var reader = new FrontMatter();
        foreach (var entry in EntryStart().Split(yaml))
        {
            var properties = Group(reader.ReadEntry(entry));
            var rows = properties.Where(p => p.Value.Length > 0).Select(p => $"{p.Key}: {string.Join(", ", p.Value)}");
            document.Add(TextBlockKind.TableRow, properties.Count == 0 ? entry : string.Join("; ", rows), line: line);
            line += entry.AsSpan().Count('\n');
        }
        return Group(reader._values);
    }

    private static Dictionary<string, ImmutableArray<string>> Group(List<(string Key, string? Value)> values) =>
        values.Where(v => v.Key.Length > 1).GroupBy(v => v.Key[1..], v => v.Value)
            .ToDictionary(g => g.Key, g => g.OfType<string>().ToImmutableArray());

    private List<(string Key, string? Value)> ReadEntry(string entry)
    {
        var first = _values.Count;
        try
        {
            var parser = new Parser(new StringReader(entry));
            parser.Consume<StreamStart>();
            if (parser.TryConsume<DocumentStart>(out _))
            {
                ReadNode(parser, "", depth: 0);
            }
        }
        catch (Exception e) when (e is YamlException or InvalidOperationException or ArgumentException)
        {
            _values.RemoveRange(first, _values.Count - first);
            if (entry.Split(':', 2, StringSplitOptions.TrimEntries) is [var key, var value])
            {
                _values.Add(($".{key}", value));
            }
        }
        return _values[first..];
    }

    /// <param name="key">The enclosing keys, each preceded by a dot.</param>
    private void ReadNode(Parser parser, string key, int depth)
    {
        var (first, node) = (_values.Count, parser.Consume<ParsingEvent>());
        switch (node)
        {
            case Scalar scalar:
                var isNull = scalar is { Style: ScalarStyle.Plain, Value: "" or "~" or "null" };
                _values.Add((key, isNull ? null : scalar.Value.Trim()));
                break;
            case AnchorAlias alias when first < AliasedValuesMax && _anchors.TryGetValue(alias.Value, out var values):
                _values.AddRange(values.Select(v => (key + v.Suffix, v.Value)));
                break;
            case SequenceStart when depth < DepthMax:
                while (!parser.TryConsume<SequenceEnd>(out _))
                {
                    ReadNode(parser, key, depth + 1);
                }
                break;
            case MappingStart when depth < DepthMax:
                while (!parser.TryConsume<MappingEnd>(out _))
                {
                    var name = parser.Consume<Scalar>().Value;
                    ReadNode(parser, name == "<<" ? key : $"{key}.{name}", depth + 1);
                }
                break;
            default:
                throw new YamlException("Unknown alias or excessive nesting.");
        }
        if (_values.Count == first)
        {
            _values.Add((key, null));
        }
        if (node is NodeEvent { Anchor: { IsEmpty: false } anchor })
        {
            _anchors[anchor] = [.. _values[first..].Select(v => (v.Key[key.Length..], v.Value))];
        }
    }

    [GeneratedRegex(@"(?<=\n)(?=[^\s#\]}-].*?:(?:\s|$))")]
    private static partial Regex EntryStart();
}
