using System.Text;

namespace MiniMilvus.Course.Solution;

/// <summary>Each record is one line: its checksum, a space, and the record.</summary>
internal sealed class RecordFile(Disk disk, string name) : IRecordFile
{
    public async Task<IReadOnlyList<string>> RecoverAsync()
    {
        var bytes = await disk.ReadAsync(name);

        // Latin-1 maps each byte to one character, even a damaged byte. What follows the last newline is incomplete.
        var lines = Encoding.Latin1.GetString(bytes).Split('\n')[..^1];
        var intact = lines.TakeWhile(IsIntact).ToList();

        // Each append was synced before the next began, so a crash can tear only the last one (W16).
        if (lines.Skip(intact.Count).Any(IsIntact))
        {
            throw new InvalidDataException($"{name}: record {intact.Count} is damaged");
        }

        // A damaged newline joins two records into one bad line. If that line is the last, it only looks like a torn tail.
        if (lines.Skip(intact.Count).Any(EndsWithRecord))
        {
            throw new InvalidDataException($"{name}: the end of a record is damaged");
        }

        var length = intact.Sum(line => line.Length + 1);
        if (bytes.Length == 0)
        {
            await disk.AppendAsync(name, []);
        }
        else if (length < bytes.Length)
        {
            await disk.TruncateAsync(name, length);
        }

        // After kill -9, the last record may exist only in the page cache. Nobody may see it before it is durable (W16).
        await disk.SyncAsync(name);
        await disk.SyncDirectoryAsync();
        return intact.ConvertAll(line => line[9..]);
    }

    public async Task AppendAsync(string record)
    {
        await disk.AppendAsync(name, Encoding.Latin1.GetBytes($"{Checksum.Of(record)} {record}\n"));

        // A failed sync is not retried: the bytes may be gone, and a second sync would then succeed without them.
        await disk.SyncAsync(name);
    }

    private static bool IsIntact(string line) => line.Length >= 9 && line[..9] == $"{Checksum.Of(line[9..])} ";

    private static bool EndsWithRecord(string line) =>
        Enumerable.Range(1, line.Length).Any(start => line.AsSpan(start).IndexOf(' ') == 8 && IsIntact(line[start..]));
}
