//! The files of a filed invoice, receipt or credit note. They depend on nothing but that document and its customer.
//!
//! ```text
//! model, party   what the document says, in its language
//!   pdf          the printed form, which contains the CII as Factur-X
//!   cii, ubl     the two syntaxes of EN 16931, written with `xml`
//! ```

mod cii;
mod model;
mod party;
mod pdf;
#[cfg(test)]
mod tests;
mod ubl;
mod xml;

use onsale_api::privacy::Person;
use onsale_domain::money::invoicing::archive::Record;

use self::model::Model;
use crate::context::Resources;

impl Resources {
    /// Returns the PDF. That of a structured document is also a Factur-X invoice.
    pub fn print_invoice(&self, record: &Record, customer: &Person) -> Vec<u8> {
        let mut language = self.languages.find(&record.document.heading.language);
        if !self.printer.can_print(language.text("invoice.invoice"), None) {
            language = self.languages.find("en");
        }
        self.printer.print_invoice(&pdf::write(&Model::new(record, customer, language)))
    }

    /// Returns the document as UBL, if it is structured.
    pub fn invoice_xml(&self, record: &Record, customer: &Person) -> Option<Vec<u8>> {
        let model = Model::new(record, customer, self.languages.find(&record.document.heading.language));
        model.is_structured().then(|| ubl::write(&model).into_bytes())
    }
}
