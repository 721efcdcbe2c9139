using MiniMilvus.Recovery;

var rows = RunOptions.Text(Replay.RowsOption, "A,B,C", "The data sizes of the experiments replay and lost-machine");
var program = new SampleProgram(
    "Recovery", "Measures how a server recovers from kill -9 and from power cuts, and verifies every row.", RecoveryCsv.Lines, rows)
{
    Validate = Replay.Validate,
};
return await program.RunAsync(args);
