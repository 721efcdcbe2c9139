using MiniMilvus.Recovery;

var rows = RunOptions.Text(Replay.RowsOption, "A,B,C", "The data sizes of the experiments replay and lost-machine");
var program = new SampleProgram(
    "Recovery", "Measures how a server recovers from kill -9, power cuts and network partitions, and verifies every row.",
    RecoveryCsv.Lines, [rows, .. Partitions.Options])
{
    Validate = run =>
    {
        Replay.Validate(run);
        Partitions.Validate(run);
    },
};
return await program.RunAsync(args);
