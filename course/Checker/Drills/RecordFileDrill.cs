namespace MiniMilvus.Course.Checking;

/// <summary>Chapter 1: any line of printable ASCII comes back unchanged, two files do not mix, and any call may fail.</summary>
internal sealed class RecordFileDrill(Chapter chapter, RunOptions options) : Drill(chapter, options)
{
    private const int RecoveryCalls = 6;

    protected override void Exercise() => Pick<Action>(StoreAnyText, FailEachCallOfRecovery)();

    private void StoreAnyText()
    {
        var written = new Dictionary<string, List<string>> { ["first"] = [], ["second"] = [] };
        for (var round = 0; round < 3; round++)
        {
            foreach (var (name, records) in written)
            {
                RequireSuccess(Recover(name, out var file, out var found), "W16");
                Require(found.SequenceEqual(records), "W1", $"The file {name} was given {Show(records)}, but returned {Show(found)}.");
                for (var left = Random.Next(3); left > 0; left--)
                {
                    var text = new string([.. Enumerable.Range(0, Pick(1, 20, 300, 5_000)).Select(_ => (char)Random.Next(' ', '~' + 1))]);
                    records.Add(Pick(text, text, " two  spaces ", $"{Checksum.Of("x")} x", records.LastOrDefault(text)));
                    RequireSuccess(Append(file, records[^1]));
                }
            }

            CutPower();
        }
    }

    /// <summary>The file is new, or ends with a failed append. A recovery that returns despite the error must keep its promises.</summary>
    private void FailEachCallOfRecovery()
    {
        var (isNew, appendCalls, appends) = (Pick(true, false, false), Pick(0, 1), Pick(true, false));
        for (var calls = 0; calls < RecoveryCalls; calls++)
        {
            Trace.Clear();
            var name = $"log-{calls}";
            if (!isNew)
            {
                RequireSuccess(Recover(name, out var old, out _), "W16");
                Play(new(Act.FailDisk, Link.Disk) { After = appendCalls });
                Append(old, "first");
                Heal();
            }

            Play(new(Act.FailDisk, Link.Disk) { After = calls });
            var error = Recover(name, out var file, out var served);
            Heal();
            if (error is null)
            {
                RequireSuccess(appends ? Append(file, "second") : null);
                served = appends ? [.. served, "second"] : served;
                CutPower();
                RequireSuccess(Recover(name, out _, out var found), "W16");
                Require(found.SequenceEqual(served), appends ? "W1" : "W16", $"Recovery returned {Show(found)} instead of {Show(served)}.");
            }
        }
    }

    private Exception? Recover(string name, out IRecordFile file, out IReadOnlyList<string> records)
    {
        var server = NewServer();
        var opened = file = Parts.Create<IRecordFile>(new Disk(server), name, server);
        IReadOnlyList<string> found = [];
        var error = Call($"RecoverAsync of the file {name}", async () => found = [.. await opened.RecoverAsync()]);
        records = found;
        return error;
    }

    private Exception? Append(IRecordFile file, string record) =>
        Call($"AppendAsync with {Show([record])}", () => file.AppendAsync(record));

    private void CutPower() => Trace.Fault($"power cut; the disk loses {Files.PowerCut(0)}");
}
