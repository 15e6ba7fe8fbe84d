//! `zonewise explain`.

mod live;
mod one_namespace;
mod verdict;

tests![live::a_viewer_gets_the_answers_of_a_replica()];
tests![live::a_viewer_gets_all_pages()];
tests![one_namespace::explain_reads_one_namespace_and_names_what_it_lacks()];
tests![verdict::the_command_of_the_verdict_evens_hints_that_overload_a_pod()];
