namespace MiniMilvus.Course.Checking;

/// <summary>Chapter 1: any line of printable ASCII comes back unchanged, and two files do not mix.</summary>
internal sealed class RecordFileDrill(Chapter chapter, RunOptions options) : Drill(chapter, options)
{
    protected override void Exercise()
    {
        var written = new Dictionary<string, List<string>> { ["first"] = [], ["second"] = [] };
        for (var round = 0; round < 3; round++)
        {
            var server = NewServer();
            foreach (var (name, records) in written)
            {
                var file = Parts.Create<IRecordFile>(new Disk(server), name, server);
                IReadOnlyList<string> found = [];
                RequireSuccess(Call($"RecoverAsync of the file {name}", async () => found = await file.RecoverAsync()), "W16");
                Require(found.SequenceEqual(records), "W1", $"The file {name} was given {Show(records)}, but returned {Show(found)}.");
                for (var left = Random.Next(3); left > 0; left--)
                {
                    var text = new string([.. Enumerable.Range(0, Pick(1, 20, 300, 5_000)).Select(_ => (char)Random.Next(' ', '~' + 1))]);
                    records.Add(Pick(text, text, " two  spaces ", records.LastOrDefault(text)));
                    RequireSuccess(Call($"AppendAsync with {Show(records[^1..])}", () => file.AppendAsync(records[^1])));
                }
            }

            Scheduler.Cancel(server);
            Trace.Fault($"power cut; the disk loses {Files.PowerCut(0)}");
        }
    }
}
