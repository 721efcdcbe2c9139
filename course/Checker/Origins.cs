using System.Text;

namespace MiniMilvus.Course.Checking;

internal sealed record FileSnapshot(string Name, byte[] Cached, byte[] Durable, bool IsNameDurable);

/// <param name="Bytes">As Latin-1 text.</param>
internal sealed record FileAppend(int Offset, string Bytes, IReadOnlyList<Message> Messages);

/// <summary>
/// Tells a drawing which messages stored data holds. Learners choose their own formats, so the data cannot be parsed. Instead, a write is
/// attributed to the group that its server was appending when it sent the request. No rule depends on this.
/// </summary>
internal sealed class Origins(World world)
{
    /// <summary>More than fit into a trace. Only an endless loop sends so many.</summary>
    private const int RequestsMax = 4_000;
    private readonly Dictionary<(SimulatedFiles Disk, string File), List<FileAppend>> _appends = [];
    private readonly Dictionary<string, IReadOnlyList<Message>> _values = [];
    private readonly HashSet<string> _recordFiles = [WithoutDigits("log-1.1")];

    public List<(SimulatedServer Server, Link Link, string Text)> Requests { get; } = [];

    /// <summary>The messages in an object of the bucket or in a record of a log store.</summary>
    public IReadOnlyList<Message> Of(string value) => _values.GetValueOrDefault(value, []);

    /// <summary>Oldest first, including those that have since been lost or truncated.</summary>
    public List<FileAppend> Appends(SimulatedFiles disk, string file) => _appends.GetValueOrDefault((disk, file), []);

    /// <summary>A fence is a file that is not named like a log segment, nor like any file that has held records.</summary>
    public bool IsFence(string file) => world.Chapter.Log != LogKind.File && !_recordFiles.Contains(WithoutDigits(file));

    /// <summary>Wraps the effect of a request so that it records what it stores.</summary>
    public Func<T> Watch<T>(SimulatedServer server, Link link, string request, Func<T> effect)
    {
        var (disk, group) = ((SimulatedFiles)server.Files, world.Servers.Find(watch => watch.Process == server)?.Writing ?? []);
        return Requests.Count > RequestsMax ? effect : () =>
        {
            var lengths = disk.Snapshot().ToDictionary(file => file.Name, file => file.Cached.Length);
            var result = effect();
            Requests.Add((server, link, request));
            foreach (var file in disk.Snapshot().Where(file => file.Cached.Length > lengths.GetValueOrDefault(file.Name)))
            {
                Appended(disk, file, lengths.GetValueOrDefault(file.Name), group);
            }

            var values = world.Values.Select(item => item.Value).OfType<string>().SelectMany(value => value.Split('\n').Append(value));
            foreach (var value in values.Where(value => !_values.ContainsKey(value)))
            {
                _values[value] = Verbatim(value) ?? group;
            }

            return result;
        };
    }

    private static string WithoutDigits(string name) => string.Concat(name.Where(c => !char.IsDigit(c)));

    private void Appended(SimulatedFiles disk, FileSnapshot file, int offset, IReadOnlyList<Message> group)
    {
        var appends = _appends[(disk, file.Name)] = Appends(disk, file.Name);
        var bytes = Encoding.Latin1.GetString(file.Cached.AsSpan(offset));
        var copied = _appends.Values.SelectMany(earlier => earlier).Where(append => bytes.Contains(append.Bytes, StringComparison.Ordinal));
        var messages = Verbatim(bytes) ?? (group.Count > 0 ? group : [.. copied.SelectMany(append => append.Messages).Distinct()]);
        if (messages.Count > 0)
        {
            _recordFiles.Add(WithoutDigits(file.Name));
        }

        // One record may be written in several pieces.
        if (appends is [.., var last] && last.Offset + last.Bytes.Length == offset && last.Messages.SequenceEqual(messages)
            && last.Bytes != bytes)
        {
            appends[^1] = last with { Bytes = last.Bytes + bytes };
        }
        else
        {
            appends.Add(new(offset, bytes, messages));
        }
    }

    private List<Message>? Verbatim(string data) => world.Ledger.Entries.Select(entry => entry.Message)
        .Where(message => data.Contains(Message.Encode([message]), StringComparison.Ordinal)).ToList()
        is { Count: > 0 } found ? found : null;
}
