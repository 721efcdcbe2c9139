using MiniMilvus.Freshness;
using MiniMilvus.Freshness.Runbooks;

return await new SampleProgram(
    "Freshness",
    "Measures how soon a write is durable and searchable, and writes a report with plots.",
    Visibility.Summary,
    RunOptions.Text(Visibility.ProbesOption, "N", "visibility: probes for each rate and level (default 500; with --quick 60)"),
    RunOptions.Text(Saturation.RatesOption, "A,B,C", "saturation: the rates to offer, in rows/s (default: rising until saturation)"),
    RunOptions.Text(Tenants.CountsOption, "A,B,C", "tenants: the numbers of collections (default 5,20,80; with --quick 4,16)"))
{
    Validate = (Action<RunSettings>)Saturation.Validate + Tenants.Validate + Workload.Validate,
    IsFlushBudgetSpent = true,
    Commands = options => [new RunbookCommand(options)],
}.RunAsync(args);
