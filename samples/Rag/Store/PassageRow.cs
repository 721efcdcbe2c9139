using System.Collections.Immutable;
using System.Text.Json;
using MiniMilvus.Client;
using MiniMilvus.Rag.Passages;

namespace MiniMilvus.Rag.Store;

/// <summary>A whole row, and its conversion to and from the columns of <see cref="PassageSchema"/>.</summary>
internal sealed record PassageRow(
    string Id, string Source, string Path, string Hash, string Kind, int FilePassages, EmbeddedPassage Content, long Modified = 0,
    string Properties = PassageRow.NoProperties)
{
    public const string NoProperties = "{}";

    /// <summary>The property that lists the keys that did not fit. Its capital letter distinguishes it from a file's own keys.</summary>
    public const string OmittedKeys = "Omitted";

    /// <summary>Replaces that list if it is too long itself.</summary>
    public const string AnyKey = "*";

    private const int OmittedBytesMax = 1_000;

    public static ILookup<string, string> Normalize(IEnumerable<KeyValuePair<string, ImmutableArray<string>>> properties) =>
        properties.SelectMany(
                p => p.Value.SelectMany(value => PropertySpelling.ValuesOf(p.Key, value)),
                (p, value) => (Key: PropertySpelling.KeyOf(p.Key), Value: value))
            .Distinct().ToLookup(p => p.Key, p => p.Value);

    /// <summary>A JSON value has a size limit, so the largest properties may be omitted. A filter then reads them from the text.</summary>
    public static string EncodeProperties(IEnumerable<KeyValuePair<string, ImmutableArray<string>>> properties)
    {
        var values = Normalize(properties);
        var members = properties.Select(p => PropertySpelling.KeyOf(p.Key)).Distinct()
            .Select(key => (Key: key, Json: Member(key, values[key]))).OrderBy(m => m.Json.Length).ToList();
        var bytes = NoProperties.Length + OmittedBytesMax;
        var fitting = members.Select(m => m.Json).TakeWhile(m => (bytes += m.Length + 1) <= PassageSchema.TextBytesMax).ToList();
        if (fitting.Count < members.Count)
        {
            var omitted = Member(OmittedKeys, members.Skip(fitting.Count).Select(m => m.Key));
            fitting.Add(omitted.Length <= OmittedBytesMax ? omitted : Member(OmittedKeys, [AnyKey]));
        }
        return $"{{{string.Join(',', fitting)}}}";

        static string Member(string key, IEnumerable<string> items) => $"{JsonSerializer.Serialize(key)}:{JsonSerializer.Serialize(items)}";
    }

    public static List<FieldData> ToColumns(IReadOnlyList<PassageRow> rows)
    {
        return
        [
            Text(PassageSchema.Id, r => r.Id),
            Text(PassageSchema.Source, r => r.Source),
            Text(PassageSchema.Path, r => r.Path),
            Text(PassageSchema.FileHash, r => r.Hash),
            Text(PassageSchema.Kind, r => r.Kind),
            Text(PassageSchema.Heading, r => r.Content.Passage.Heading),
            Number(PassageSchema.Ordinal, r => r.Content.Passage.Ordinal),
            Number(PassageSchema.FilePassages, r => r.FilePassages),
            Number(PassageSchema.Start, r => r.Content.Passage.Start),
            Text(PassageSchema.Text, r => r.Content.Passage.Text),
            Text(PassageSchema.Blocks, r => PassageLayout.Encode(r.Content.Passage)),
            Text(PassageSchema.Units, r => UnitColumn.Encode(r.Content.Passage.Units)),
            FieldData.CreateFloatVector(PassageSchema.Vector, [.. rows.Select(r => r.Content.Vector)]),
            FieldData.Create(PassageSchema.HasVector, [.. rows.Select(r => r.Content.HasVector)]),
            Number(PassageSchema.Modified, r => r.Modified),
            FieldData.CreateJson(PassageSchema.Properties, [.. rows.Select(r => r.Properties)]),
            Text(PassageSchema.Terms, r => r.Content.Terms ?? PassageTerms.Of(r.Path, r.Content.Passage)),
        ];

        FieldData Text(string name, Func<PassageRow, string> value) => FieldData.CreateVarChar(name, [.. rows.Select(value)]);

        FieldData Number(string name, Func<PassageRow, long> value) => FieldData.Create(name, [.. rows.Select(value)]);
    }

    /// <summary>Reads <see cref="PassageSchema.StoredFields"/>. Columns that the previous layout lacks get their defaults.</summary>
    public static List<PassageRow> Read(IReadOnlyList<FieldData> rows) => [.. ReadPassages(rows).Select((p, i) => new PassageRow(
        p.Id, p.Source, p.Path, rows.Column<string>(PassageSchema.FileHash).Data[i], rows.Column<string>(PassageSchema.Kind).Data[i],
        (int)rows.Column<long>(PassageSchema.FilePassages).Data[i], new EmbeddedPassage(p.Passage, p.Vector, p.Terms, p.HasVector),
        Optional<long>(rows, PassageSchema.Modified)?[i] ?? 0, Optional<string>(rows, PassageSchema.Properties)?[i] ?? NoProperties))];

    /// <summary>Reads <see cref="PassageSchema.PassageFields"/>.</summary>
    public static StoredPassage[] ReadPassages(IReadOnlyList<FieldData> rows)
    {
        var (vectors, hasVector) = (rows.OfType<FloatVectorFieldData>().Single().Data, Optional<bool>(rows, PassageSchema.HasVector));
        var (ids, terms) = (Strings(PassageSchema.Id), Optional<string>(rows, PassageSchema.Terms));
        var (sources, paths, headings) = (Strings(PassageSchema.Source), Strings(PassageSchema.Path), Strings(PassageSchema.Heading));
        var (texts, blocks, units) = (Strings(PassageSchema.Text), Strings(PassageSchema.Blocks), Strings(PassageSchema.Units));
        var (ordinals, starts) = (rows.Column<long>(PassageSchema.Ordinal).Data, rows.Column<long>(PassageSchema.Start).Data);
        return [.. Enumerable.Range(0, ids.Count).Select(i =>
        {
            var passage = PassageLayout.Decode(
                blocks[i], new Passage((int)ordinals[i], headings[i], (int)starts[i], texts[i], UnitColumn.Decode(units[i]), []));
            return new StoredPassage(ids[i], sources[i], paths[i], passage, Score: 0, vectors[i], terms?[i], hasVector?[i] ?? true);
        })];

        IReadOnlyList<string> Strings(string name) => rows.Column<string>(name).Data;
    }

    public static IReadOnlyList<T>? Optional<T>(IReadOnlyList<FieldData> rows, string name) =>
        (rows.FirstOrDefault(c => c.FieldName == name) as FieldData<T>)?.Data;
}
