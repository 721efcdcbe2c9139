using System.Globalization;
using System.IO.Compression;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using CsvHelper;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Experiments;

/// <summary>Writes and reads <c>samples.csv</c> and <c>run.json</c>. The samples of a published run are compressed.</summary>
internal static class RunFiles
{
    private const int FormatVersion = 1;
    private const string SamplesFile = "samples.csv", RecordFile = "run.json";
    private static readonly string[] Header = ["experiment", "backend", "variant", "repeat", "series", "x", "metric", "value"];

    private static readonly JsonSerializerOptions Json = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        WriteIndented = true,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        Converters = { new JsonStringEnumConverter(JsonNamingPolicy.CamelCase, allowIntegerValues: false) },
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
    };

    public static void Write(string folder, RunRecord record, IReadOnlyList<Sample> samples)
    {
        WriteCsv(Path.Combine(folder, SamplesFile), Header, samples.Select(s =>
            new object[] { s.Experiment, s.Setup.Backend, s.Setup.Variant, s.Repeat, s.Series, s.X, s.Metric, s.Value }));
        var json = JsonSerializer.SerializeToNode(record, Json)!.AsObject();
        json.Insert(0, "formatVersion", FormatVersion);
        json.Add("sampleCount", samples.Count);
        File.WriteAllText(Path.Combine(folder, RecordFile), json.ToJsonString(Json) + '\n');
    }

    /// <summary>Text that a spreadsheet would run as a formula gets a leading apostrophe, and so does text that has one.</summary>
    public static void WriteCsv(string path, string[] header, IEnumerable<object[]> rows)
    {
        using var csv = CsvWriter.Create(File.Create(path), new CsvWriterOptions { NewLine = "\n" });
        foreach (var row in rows.Prepend(header))
        {
            foreach (var field in row)
            {
                csv.WriteField(field is string text && text.TrimStart(' ') is ['=' or '+' or '-' or '@' or '\t' or '\r' or '\n' or '\'', ..]
                    ? $"'{text}"
                    : Convert.ToString(field, CultureInfo.InvariantCulture));
            }

            csv.EndRecord();
        }
    }

    public static (RunRecord Record, List<Sample> Samples) Read(string folder, string program)
    {
        var (recordPath, samplesPath) = (Path.Combine(folder, RecordFile), Path.Combine(folder, SamplesFile));
        var (record, count) = ReadFile(recordPath, ReadRecord);
        Expect(record.Program == program, recordPath, $"a run of {program}", $"a run of {record.Program}");
        samplesPath += !File.Exists(samplesPath) && File.Exists($"{samplesPath}.gz") ? ".gz" : "";
        var samples = ReadFile(samplesPath, ReadSamples);
        Expect(samples.Count == count, samplesPath, $"the {count} samples that {RecordFile} counts", $"{samples.Count}");
        return (record, samples);
    }

    private static T ReadFile<T>(string path, Func<string, T> read)
    {
        Expect(File.Exists(path), path, "a file in the folder of a run", "none");
        try
        {
            return read(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException or CsvFormatException
            or InvalidDataException)
        {
            throw MiniMilvusException.Invalid($"{path}: expected a readable, undamaged file, found an error: {Runner.Describe(e)}");
        }
    }

    private static (RunRecord, int) ReadRecord(string path)
    {
        var text = File.ReadAllText(path);
        var format = JsonSerializer.Deserialize<Format>(text, Json);
        var version = format?.FormatVersion?.ToString(CultureInfo.InvariantCulture) ?? "none";
        Expect(format?.FormatVersion == FormatVersion, path, $"format version {FormatVersion}", version);
        var record = JsonSerializer.Deserialize<RunRecord>(text, Json)!;
        return (record, format!.SampleCount);
    }

    private static List<Sample> ReadSamples(string path)
    {
        var culture = CultureInfo.InvariantCulture;
        var options = new CsvReaderOptions { Separator = ',', HasHeader = false, PoolStrings = true, TrackLineNumbers = true };
        Stream file = File.OpenRead(path);
        using var csv = CsvReader.Create(path is [.., 'g', 'z'] ? new GZipStream(file, CompressionMode.Decompress) : file, options);
        Expect(csv.Read() && csv.Current.ToArray().SequenceEqual(Header), path, $"the header {string.Join(',', Header)}", "none");
        var samples = new List<Sample>();
        while (csv.Read())
        {
            samples.Add(csv.FieldCount == Header.Length && int.TryParse(csv.GetString(3), culture, out var repeat)
                && double.TryParse(csv.GetString(5), NumberStyles.Float, culture, out var x)
                && double.TryParse(csv.GetString(7), NumberStyles.Float, culture, out var value)
                ? new(Text(0), new(Text(1), Text(2)), repeat, Text(4), x, Text(6), value)
                : throw MiniMilvusException.Invalid($"{path}, line {csv.LineNumber}: expected 8 fields with numbers for repeat, x and "
                    + $"value, found '{string.Concat(string.Join(',', csv.Current.ToArray()).ReplaceLineEndings(" ").Take(100))}'"));
        }

        return samples;

        string Text(int column) => csv.GetString(column) is ['\'', .. var rest] ? rest : csv.GetString(column);
    }

    private static void Expect(bool condition, string path, string expected, string found)
    {
        if (!condition)
        {
            throw MiniMilvusException.Invalid($"{path}: expected {expected}, found {found}".ReplaceLineEndings(" "));
        }
    }

    /// <summary>The sample count reveals a truncated <c>samples.csv</c>.</summary>
    private sealed record Format(int? FormatVersion = null, int SampleCount = 0);
}
