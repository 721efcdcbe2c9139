using MiniMilvus.Recovery;

var program = new SampleProgram(
    "Recovery", "Measures how a server recovers from kill -9, power cuts and network partitions, and verifies every row.",
    RecoveryCsv.Lines, Partitions.OwnOptions)
{
    Validate = run =>
    {
        Replay.Validate(run);
        Partitions.Validate(run);
    },
};
return await program.RunAsync(args);
